/* The reply to an op: a sequence of elements, in the order in which RESP would send them. */
#pragma once

#include <stdint.h>

/* Cursors are at most this large, because some clients keep them in a double. */
#define KV_CURSOR_MAX ((UINT64_C(1) << 52) - 1)

/* Nodes send these numbers to each other (server/client/forward_codec.h): add new ones at the end. */
enum kv_reply_type {
    KV_REPLY_OK, /* KV_OP_SET: `number` is the new version */
    KV_REPLY_NULL,
    KV_REPLY_NULL_ARRAY,
    KV_REPLY_NUMBER,
    KV_REPLY_BYTES,
    KV_REPLY_STATUS, /* `bytes`: a short protocol word, not user data */
    KV_REPLY_ARRAY,  /* `number` answers follow */
    KV_REPLY_ERROR,
    KV_REPLY_ERROR_TEXT, /* `bytes`: the error message */
    KV_REPLY_MAP,        /* `number` pairs of answers follow */
    KV_REPLY_PAIRS,      /* array: `number` KV_REPLY_PAIR follow, each with two answers */
    KV_REPLY_PAIR,       /* `number` is 2. In RESP 2 the two stand in the outer array */
    KV_REPLY_SCORE,      /* `number`: the 8 bytes of a double */
    KV_REPLY_STREAMS,    /* map: `number` KV_REPLY_STREAM follow, each with two answers */
    KV_REPLY_STREAM,     /* `number` is 2. In RESP 2 the two are an array, and so are all of them */
};

/* The RESP 3 type of an answer, where `type` alone does not determine it. Only scripts give such
 * answers. */
enum kv_form {
    KV_FORM_PLAIN,
    KV_FORM_BOOLEAN,    /* KV_REPLY_NUMBER: 1 or 0 */
    KV_FORM_SET,        /* KV_REPLY_ARRAY */
    KV_FORM_DOUBLE,     /* KV_REPLY_BYTES, as the next two */
    KV_FORM_BIG_NUMBER, /* its digits */
    KV_FORM_VERBATIM,   /* the three letters of its format, the first in the lowest byte */
    KV_FORM_VERSION,    /* KV_REPLY_NUMBER: the new version; in RESP a plain number */
    /* KV_REPLY_NUMBER: the client's node puts in how many it tells the message; until then, `bytes`
     * is the channel, and `number` is that of PUBLISH. */
    KV_FORM_SUBSCRIBERS,
};

enum kv_error {
    KV_NOT_A_NUMBER, /* the value is not a 64-bit integer */
    KV_NOT_A_DECIMAL,
    KV_OVERFLOW,         /* the sum would not be a 64-bit integer */
    KV_DECIMAL_OVERFLOW, /* the sum would have too many digits */
    KV_TOO_LONG,         /* the value would exceed the call's limit */
    KV_NO_KEY,
    KV_BAD_TIME,           /* the expiry is invalid or out of range */
    KV_OTHER_VERSION,      /* `number`: the key's version; 0: no such key */
    KV_TOO_MANY,           /* a pattern takes too many steps for one key or element */
    KV_WRONG_TYPE,         /* the call is about values of another type */
    KV_FIELD_NOT_A_NUMBER, /* as the first two, of a field of a hash */
    KV_FIELD_NOT_A_DECIMAL,
    KV_BAD_INDEX,   /* KV_OP_LSET: no such place */
    KV_NOT_A_SCORE, /* the sum of both infinities */
    /* Of streams. */
    KV_ID_TOO_SMALL, /* KV_OP_XADD: not above the last one */
    KV_NO_MORE_IDS,
    KV_ID_BELOW_LAST, /* KV_OP_XSETID, and the next two */
    KV_ID_BELOW_DELETED,
    KV_FEWER_THAN_THERE_ARE,
    KV_FULL,     /* a collection has OP_ELEMENTS_MAX elements: nothing can be added */
    KV_NO_GROUP, /* or no such key */
    KV_GROUP_EXISTS,
    KV_NO_STREAM,  /* KV_OP_XGROUP */
    KV_IS_CHANGES, /* the stream of changes (kv/store/change_feed.h): only some calls read it */
    KV_TOO_MUCH,   /* `number`: enum kv_bound. Nothing has changed */
    KV_ERROR_COUNT
};

/* What a call has reached. Nodes send these numbers to each other. */
enum kv_bound {
    KV_BOUND_OLD_SEARCH, /* of a search in a list, below level 5 */
    KV_BOUND_WORK,       /* KV_WORK_MAX */
    KV_BOUND_REPLY,      /* kv_limits.reply_max */
};

/* One piece of a call's answer. */
struct kv_reply {
    enum kv_reply_type type;
    enum kv_error error;
    enum kv_form form;
    int64_t number;
    const uint8_t *bytes; /* valid during tell(); a value of the store until the store changes */
    uint32_t size;
    void *reference; /* of a value: see struct kv_value */
};

/* Receives the answer, piece by piece. Must not call the store. */
struct kv_listener {
    void (*tell)(void *context, const struct kv_reply *reply);
    void *context;
};
