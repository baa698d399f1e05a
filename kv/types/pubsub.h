/* The limit of Pub/Sub in the store. */
#pragma once

#include "kv/op/op.h"

/* Nodes compare a channel with all subscribed patterns, so its length bounds the work for a message. */
#define KV_CHANNEL_SIZE_MAX 1024
