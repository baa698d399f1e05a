/* The options of ops on keys of any type. The log contains these bits, so they never change. */
#pragma once

#include "kv/op/op.h"

#define DEL_GET 0x0010u /* GETDEL: one key, whose string is the reply */
#define RENAME_NX 0x0001u
#define COPY_NX 0x0001u /* COPY without REPLACE */
#define COPY_DB 0x0800u /* the first number is the database of the destination */
