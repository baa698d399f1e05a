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
    KV_REPLY_ARRAY,  /* `number` values follow */
    KV_REPLY_ERROR,
    KV_REPLY_ERROR_TEXT, /* `bytes`: the error message */
    KV_REPLY_MAP,        /* `number` pairs of a name and a value follow */
    KV_REPLY_PAIRS,      /* an array of `number` KV_REPLY_PAIR */
    KV_REPLY_PAIR,       /* two values follow; RESP 2 puts them into the outer array */
    KV_REPLY_SCORE,      /* `number`: the 8 bytes of a double */
    KV_REPLY_STREAMS,    /* XREAD's reply: a map of `number` KV_REPLY_STREAM */
    KV_REPLY_STREAM,     /* a key and its entries follow; in RESP 2, as an array */
};

/* The RESP 3 type of an element of a reply, where `type` alone does not determine it. */
enum kv_form {
    KV_FORM_PLAIN,
    KV_FORM_BOOLEAN,    /* KV_REPLY_NUMBER: 1 or 0 */
    KV_FORM_SET,        /* KV_REPLY_ARRAY */
    KV_FORM_DOUBLE,     /* KV_REPLY_BYTES: the number as text */
    KV_FORM_BIG_NUMBER, /* KV_REPLY_BYTES: its digits */
    KV_FORM_VERBATIM,   /* KV_REPLY_BYTES; `number` has the format's 3 letters, lowest byte first */
    KV_FORM_VERSION,    /* KV_REPLY_NUMBER: the new version; in RESP a plain number */
    /* KV_REPLY_NUMBER: the reply to PUBLISH, whose subscribers the client's node has yet to count.
     * `bytes` is the channel, and `number` is 1 if it is sharded. */
    KV_FORM_SUBSCRIBERS,
};

enum kv_error {
    KV_NOT_A_NUMBER, /* the value is not a 64-bit integer */
    KV_NOT_A_DECIMAL,
    KV_OVERFLOW,         /* the sum would not be a 64-bit integer */
    KV_DECIMAL_OVERFLOW, /* the sum would have too many digits */
    KV_TOO_LONG,         /* the value would exceed the op's limit */
    KV_NO_KEY,
    KV_BAD_TIME,           /* the expiry is invalid or out of range */
    KV_OTHER_VERSION,      /* `number`: the key's version; 0: no such key */
    KV_TOO_MANY,           /* a pattern takes too many steps for one key or element */
    KV_WRONG_TYPE,         /* WRONGTYPE: the key holds a value of another type */
    KV_FIELD_NOT_A_NUMBER, /* the field of a hash is not a 64-bit integer */
    KV_FIELD_NOT_A_DECIMAL,
    KV_BAD_INDEX,   /* LSET: the index is out of range */
    KV_NOT_A_SCORE, /* a score would be infinity minus infinity */
    /* Errors of stream commands. */
    KV_ID_TOO_SMALL, /* XADD: the id is not above the stream's last one */
    KV_NO_MORE_IDS,
    KV_ID_BELOW_LAST, /* XSETID: the id is below that of the last entry */
    KV_ID_BELOW_DELETED,
    KV_FEWER_THAN_THERE_ARE,
    KV_FULL,     /* a collection has OP_ELEMENTS_MAX elements: nothing can be added */
    KV_NO_GROUP, /* the consumer group or its key is missing */
    KV_GROUP_EXISTS,
    KV_NO_STREAM,  /* XGROUP without MKSTREAM: the key is missing */
    KV_IS_CHANGES, /* only XREAD, XLEN and XINFO STREAM may name the change feed */
    KV_TOO_MUCH,   /* `number`: enum kv_bound. Nothing has changed */
    KV_ERROR_COUNT
};

/* The limit that an op has exceeded. Nodes send these numbers to each other. */
enum kv_bound {
    KV_BOUND_OLD_SEARCH, /* the length of a search in a list, below feature level 5 */
    KV_BOUND_WORK,       /* KV_WORK_MAX */
    KV_BOUND_REPLY,      /* kv_limits.reply_max */
};

/* One element of an op's reply: a value, or the header of an array or map. */
struct kv_reply {
    enum kv_reply_type type;
    enum kv_error error;
    enum kv_form form;
    int64_t number;
    const uint8_t *bytes; /* valid during the callback; a key's value: until the store changes */
    uint32_t size;
    void *reference; /* if the bytes are a key's value: see struct kv_value */
};

/* Receives the reply, element by element. Must not call the store. */
struct kv_listener {
    void (*on_reply)(void *context, const struct kv_reply *reply);
    void *context;
};
