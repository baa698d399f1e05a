#include "server/client/text/wrong_protocol.h"

#include <string.h>

#define TELNET_IAC 0xff
#define TELNET_WILL 0xfb /* from this command on, an option byte follows */

const char foreign_http[] = "expected raftkv's text protocol, not HTTP";

static const struct {
    const char *bytes;
    const char *expected; /* NULL: skip the bytes */
} fronts[] = {
    { "\xef\xbb\xbf", NULL },
    { "\x16\x03", "this node does not speak TLS: it has no CertificateFile, or ClientTls is off" },
    { "\x89rkf", "expected a client, not another node: nodes connect to the LogPort" },
    { "*", "this connection speaks the text protocol: open a new one for Redis" },
};
#define FRONT_COUNT (sizeof(fronts) / sizeof(fronts[0]))

static enum foreign_front skip_telnet(const uint8_t *bytes, size_t size, size_t *used)
{
    size_t command_size = size > 1 && bytes[1] >= TELNET_WILL && bytes[1] != TELNET_IAC ? 3 : 2;

    if (size < command_size)
        return FOREIGN_NEED_MORE;
    *used = command_size;
    return FOREIGN_SKIPPED;
}

enum foreign_front foreign_front(const uint8_t *bytes, size_t size, size_t *used,
                                 const char **expected)
{
    if (size > 0 && bytes[0] == TELNET_IAC)
        return skip_telnet(bytes, size, used);
    for (size_t i = 0; i < FRONT_COUNT && size > 0; i++) {
        size_t front_size = strlen(fronts[i].bytes);
        size_t known_size = size < front_size ? size : front_size;
        if (memcmp(bytes, fronts[i].bytes, known_size) != 0)
            continue;
        if (size < front_size)
            return FOREIGN_NEED_MORE;
        *used = front_size;
        *expected = fronts[i].expected;
        return fronts[i].expected == NULL ? FOREIGN_SKIPPED : FOREIGN_PROTOCOL;
    }
    return FOREIGN_NONE;
}

/* The first byte of the wanted text does not occur in it again. So after a mismatch, only the
 * current byte can begin a new match. */
unsigned foreign_find_http(unsigned state, const uint8_t *bytes, size_t size)
{
    static const uint8_t wanted[FOREIGN_HTTP + 1] = " http/";

    for (size_t i = 0; i < size && state < FOREIGN_HTTP; i++) {
        uint8_t byte = bytes[i] >= 'A' && bytes[i] <= 'Z' ? bytes[i] | 0x20 : bytes[i];
        if (byte == wanted[state])
            state++;
        else
            state = byte == wanted[0];
    }
    return state;
}

bool foreign_may_carry_value(const struct line *line)
{
    uint64_t number;

    for (int i = 2; i < line->field_count; i++)
        if (field_number(&line->fields[i], UINT64_MAX, &number) != NUMBER_NONE)
            return true;
    return false;
}
