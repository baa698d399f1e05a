/* Parsers that the commands of several types of collections share. */
#pragma once

#include "server/client/redis/commands/rows.h"

MAKER(make_hrandfield); /* HRANDFIELD, ZRANDMEMBER */
MAKER(make_sintercard); /* SINTERCARD, ZINTERCARD */
MAKER(make_pop);        /* LPOP, ZPOPMIN, LMPOP, ZMPOP and their kin */
