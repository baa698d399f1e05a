/* server.json: what is read from a good file, and the one line that comes of each mistake. In the
 * tables ' stands for ", so that JSON can be read inside of C. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/config/config.h"
#include "server/os/os_linux.h"

#define FILE_NAME "etc/server.json"
#define SERVER_0 "{'Id':0,'Host':'a','ClientPort':9000,'LogPort':8000}"
#define SERVER_1 "{'Id':1,'Host':'a','ClientPort':9001,'LogPort':8001}"
#define PATH "'Path':'data'"
#define SERVERS "'Servers':[" SERVER_0 "]"
/* A good file with one thing more. */
#define WITH(more) "{" PATH "," SERVERS "," more "}"
/* A good file but for its servers. */
#define OF(servers) "{" PATH ",'Servers':[" servers "]}"
#define SERVER(id, host, client_port, log_port) \
    "{'Id':" id ",'Host':" host ",'ClientPort':" client_port ",'LogPort':" log_port "}"

#define TLS "'CertificateFile':'c','CertificateKeyFile':'k','ClientCAFile':'a',"

#define COUNT(table) ((int)(sizeof(table) / sizeof((table)[0])))

static void quote(char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (text[i] == '\'')
            text[i] = '"';
}

/* config_parse() of a copy without a byte to spare, so that ASan sees one read too far. */
static int parse_bytes(const char *text, size_t size, struct config *config, struct error *error)
{
    char *copy = malloc(size > 0 ? size : 1);
    ck_assert_ptr_nonnull(copy);
    memcpy(copy, text, size);
    quote(copy, size);
    int code = config_parse(copy, size, FILE_NAME, config, error);
    free(copy);
    return code;
}

static struct config parse_good(const char *text)
{
    struct config config;
    struct error error = { .text = "" };
    int code = parse_bytes(text, strlen(text), &config, &error);
    ck_assert_msg(code == 0, "%s", error.text);
    return config;
}

/* -- Good files -------------------------------------------------------------------------------- */

START_TEST(a_short_file_gets_the_defaults)
{
    struct config config = parse_good("{" PATH "," SERVERS "}");

    ck_assert_str_eq(config.file, FILE_NAME);
    ck_assert_str_eq(config.path, "etc/data");
    ck_assert_str_eq(config.cluster, "raftkv");
    ck_assert_int_eq(config.server_count, 1);
    ck_assert_uint_eq(config.servers[0].id, 0);
    ck_assert_str_eq(config.servers[0].host, "a");
    ck_assert_uint_eq(config.servers[0].client_port, 9000);
    ck_assert_uint_eq(config.servers[0].log_port, 8000);
    ck_assert_uint_eq(config.heartbeat_ms, 50);
    ck_assert_uint_eq(config.election_ms_min, 150);
    ck_assert_uint_eq(config.election_ms_max, 300);
    ck_assert_int_eq(config.flush, CONFIG_FLUSH_AIO);
    ck_assert_int_eq(config.reads, CONFIG_READS_MAJORITY);
    ck_assert(!config.holds_pops);
    ck_assert_int_eq(config.log_level, LOGGER_INFO);
    ck_assert_uint_eq(config.limits.value_bytes, 33554432);
    ck_assert_uint_eq(config.limits.clients, 10000);
    ck_assert_uint_eq(config.limits.pipeline, 1024);
    ck_assert_uint_eq(config.limits.output_bytes, 67108864);
    ck_assert_uint_eq(config.limits.client_memory_bytes, 1073741824);
    ck_assert_uint_eq(config.limits.request_timeout_ms, 30000);
    ck_assert_uint_eq(config.limits.script_ms, 60000);
    ck_assert_uint_eq(config.limits.uncommitted_bytes, 67108864);
    ck_assert_uint_eq(config.limits.batch_bytes, 1048576);
    ck_assert_uint_eq(config.limits.store_bytes, 4294967296);
    ck_assert_uint_eq(config.limits.changes_bytes, 67108864);
    ck_assert_uint_eq(config.limits.log_cache_bytes, 67108864);
    ck_assert_uint_eq(config.limits.peer_window_bytes, 4194304);
    ck_assert_uint_eq(config.limits.segment_bytes, 16777216);
    ck_assert_uint_eq(config.limits.snapshot_log_bytes, 67108864);
    ck_assert_uint_eq(config.limits.log_tail_bytes, 16777216);
}
END_TEST

START_TEST(every_key_reaches_its_field)
{
    struct config config = parse_good(
        "{'Path':'/var/lib/kv/','Cluster':'My_cluster-1.0',"
        "'Servers':[{'Id':7,'Host':'::1','ClientPort':1,'LogPort':65535,'AdminPort':2,"
        "'AdminListen':'*'},"
        "{'Id':2147483647,'Hostname':'fe80::1%eth0','ClientPort':65535,'LogPort':1}],"
        "'HeartbeatMs':100,'ElectionMinMs':1000,'ElectionMaxMs':2000,"
        "'Flush':'Sync','Reads':'LEASE','Pops':'at-least-once','LogLevel':'DEBUG',"
        "'Limits':{'KeyBytes':300,'ValueBytes':1000,'Clients':1,'Pipeline':2,'OutputBytes':2000000,"
        "'ClientMemoryBytes':35184372088832,'RequestTimeoutMs':100,'UncommittedBytes':1048577,"
        "'BatchBytes':65536,'StoreBytes':1048576,'LogCacheBytes':65537,'PeerWindowBytes':65538,"
        "'SegmentBytes':2097152,'SnapshotLogBytes':4096,'LogTailBytes':1,"
        "'ChangesBytes':1048578}}");

    ck_assert_str_eq(config.path, "/var/lib/kv");
    ck_assert_str_eq(config.cluster, "My_cluster-1.0");
    ck_assert_int_eq(config.server_count, 2);
    ck_assert_uint_eq(config.servers[0].id, 7);
    ck_assert_str_eq(config.servers[0].host, "::1");
    ck_assert_uint_eq(config.servers[0].client_port, 1);
    ck_assert_uint_eq(config.servers[0].log_port, 65535);
    ck_assert_uint_eq(config.servers[0].admin_port, 2);
    ck_assert_str_eq(config.servers[0].admin_listen, "::");
    ck_assert_uint_eq(config.servers[1].admin_port, 0);
    ck_assert_uint_eq(config.servers[1].id, 2147483647);
    ck_assert_str_eq(config.servers[1].host, "fe80::1%eth0");
    ck_assert_uint_eq(config.heartbeat_ms, 100);
    ck_assert_uint_eq(config.election_ms_min, 1000);
    ck_assert_uint_eq(config.election_ms_max, 2000);
    ck_assert_int_eq(config.flush, CONFIG_FLUSH_SYNC);
    ck_assert_int_eq(config.reads, CONFIG_READS_LEASE);
    ck_assert(config.holds_pops);
    ck_assert_int_eq(config.log_level, LOGGER_DEBUG);
    ck_assert_uint_eq(config.limits.key_bytes, 300);
    ck_assert_uint_eq(config.limits.value_bytes, 1000);
    ck_assert_uint_eq(config.limits.clients, 1);
    ck_assert_uint_eq(config.limits.pipeline, 2);
    ck_assert_uint_eq(config.limits.output_bytes, 2000000);
    ck_assert_uint_eq(config.limits.client_memory_bytes, 35184372088832);
    ck_assert_uint_eq(config.limits.request_timeout_ms, 100);
    ck_assert_uint_eq(config.limits.uncommitted_bytes, 1048577);
    ck_assert_uint_eq(config.limits.batch_bytes, 65536);
    ck_assert_uint_eq(config.limits.store_bytes, 1048576);
    ck_assert_uint_eq(config.limits.changes_bytes, 1048578);
    ck_assert_uint_eq(config.limits.log_cache_bytes, 65537);
    ck_assert_uint_eq(config.limits.peer_window_bytes, 65538);
    ck_assert_uint_eq(config.limits.segment_bytes, 2097152);
    ck_assert_uint_eq(config.limits.snapshot_log_bytes, 4096);
    ck_assert_uint_eq(config.limits.log_tail_bytes, 1);
}
END_TEST

static const struct {
    const char *name, *text;
} good[] = {
    { "keys in any case",
      "{'pATH':'data','SERVERS':[{'iD':0,'hOSTNAME':'a','clientport':1,'LOGPORT':2}],"
      "'limits':{'VALUEBYTES':1}}" },
    { "an empty Limits", WITH("'Limits':{}") },
    { "whole numbers in another spelling", WITH("'HeartbeatMs':5.0e1") },
    { "white space of every kind", "\t\r\n {" PATH "\n, \t" SERVERS "}\r\n\n" },
    { "a byte order mark", "\xef\xbb\xbf{" PATH "," SERVERS "}" },
    { "escapes", "{'Path':'d\\u0061t\\\\a\\/\\t',\"Servers\":[" SERVER_0 "]}" },
    { "bytes that are no UTF-8", "{'Path':'d\xff\x80','Servers':[" SERVER_0 "]}" },
    { "one port on two hosts", OF(SERVER("0", "'a'", "1", "2") "," SERVER("1", "'b'", "1", "2")) },
    { "the tightest timing", WITH("'HeartbeatMs':1,'ElectionMinMs':2,'ElectionMaxMs':2") },
    { "the smallest log file for its entries",
      WITH("'Limits':{'ValueBytes':4096,'BatchBytes':65536,'SegmentBytes':1118208}") },
};

START_TEST(a_good_file_is_read)
{
    struct config config;
    struct error error = { .text = "" };
    int code = parse_bytes(good[_i].text, strlen(good[_i].text), &config, &error);
    ck_assert_msg(code == 0, "%s: %s", good[_i].name, error.text);
}
END_TEST

static const struct {
    const char *file, *path, *expected;
} paths[] = {
    { "server.json", "data", "data" },
    { "./server.json", "data", "./data" },
    { "/etc/raftkv/server.json", "data", "/etc/raftkv/data" },
    { "/server.json", "data/", "/data" },
    { "a/b/server.json", "../data", "a/b/../data" },
    { "a/server.json", "/var/data//", "/var/data" },
    { "a/server.json", "/", "/" },
    { "a/server.json", ".", "a/." },
    { "/dev/stdin", "data", "data" }, /* its folder is nobody's: the working directory counts */
    { "/dev/fd/63", "./data", "./data" },
    { "/proc/self/fd/11", "data", "data" },
    { "/dev/shm/server.json", "data", "/dev/shm/data" },
};

START_TEST(path_is_relative_to_the_folder_of_the_file)
{
    char text[256];
    struct config config;
    struct error error = { .text = "" };
    int size = snprintf(text, sizeof text, "{'Path':'%s'," SERVERS "}", paths[_i].path);
    quote(text, (size_t)size);
    int code = config_parse(text, (size_t)size, paths[_i].file, &config, &error);
    ck_assert_msg(code == 0, "%s", error.text);
    ck_assert_str_eq(config.path, paths[_i].expected);
    ck_assert_str_eq(config.file, paths[_i].file);
}
END_TEST

/* -- UTF-16 -------------------------------------------------------------------------------------- */

/* ASCII, and what is put in its place where '~' stands. Returns the size. */
static size_t to_utf16(const char *text, const char *special, bool is_big, bool has_mark,
                       char *utf16)
{
    size_t size = 0;
    if (has_mark) {
        memcpy(utf16, is_big ? "\xfe\xff" : "\xff\xfe", 2);
        size = 2;
    }
    for (; *text != '\0'; text++) {
        if (*text == '~') { /* units of two bytes, the higher one first */
            for (const char *unit = special; *unit != '\0'; unit += 2) {
                utf16[size++] = is_big ? unit[0] : unit[1];
                utf16[size++] = is_big ? unit[1] : unit[0];
            }
            continue;
        }
        utf16[size + is_big] = *text == '\'' ? '"' : *text;
        utf16[size + !is_big] = '\0';
        size += 2;
    }
    return size;
}

#define UTF16_TEXT "{'Path':\r\n'd~','Servers':[" SERVER_0 "]}"

static const struct {
    const char *name, *special, *expected;
} utf16[] = {
    { "two bytes", "\x01\xe4", "etc/d\xc7\xa4" },
    { "three bytes", "\x20\xac", "etc/d\xe2\x82\xac" },
    { "a pair", "\xd8\x3d\xde\x02", "etc/d\xf0\x9f\x98\x82" },
    { "a second half alone", "\xde\x02", NULL },
    { "a first half alone", "\xd8\x3d", NULL },
    { "two first halves", "\xd8\x3d\xd8\x3d", NULL },
};

START_TEST(a_file_of_utf16_is_read)
{
    char bytes[512];

    for (int form = 0; form < 4; form++) {
        struct config config;
        struct error error = { .text = "" };
        size_t size = to_utf16(UTF16_TEXT, utf16[_i].special, form & 1, form & 2, bytes);
        int code = config_parse(bytes, size, FILE_NAME, &config, &error);
        if (utf16[_i].expected) {
            ck_assert_msg(code == 0, "%s: %s", utf16[_i].name, error.text);
            ck_assert_str_eq(config.path, utf16[_i].expected);
        } else {
            ck_assert_str_eq(error.text, FILE_NAME ": line 2, column 3: not valid JSON: half a "
                                                   "character of UTF-16");
        }
        ck_assert_int_lt(config_parse(bytes, size - 1, FILE_NAME, &config, &error), 0);
    }
}
END_TEST

/* -- Mistakes ---------------------------------------------------------------------------------- */

#define BAD(name, text, expected) \
    { \
        name, text, sizeof(text) - 1, FILE_NAME ": " expected \
    }
#define NO_JSON(name, text, place, reason) BAD(name, text, place ": not valid JSON: " reason)
#define MISPLACED "unexpected text"
#define CONTROL "a string with a control character or a line break (a quote may be missing)"

static const struct {
    const char *name, *text;
    size_t size;
    const char *expected;
} bad[] = {
    /* What is no JSON, and where. */
    NO_JSON("nothing", "", "line 1, column 1", "the file ends too early"),
    NO_JSON("white space", " \n ", "line 2, column 2", "the file ends too early"),
    NO_JSON("cut in the middle", "{" PATH ",", "line 1, column 16",
            "the file ends before the closing '}'"),
    NO_JSON("cut in a list", "{" PATH ",\n'Servers':[", "line 2, column 12",
            "the file ends before the closing ']'"),
    NO_JSON("cut in a text", "{\n 'Path", "line 2, column 2", "a string without its closing quote"),
    NO_JSON("cut behind a backslash", "{'Path\\", "line 1, column 2",
            "a string without its closing quote"),
    NO_JSON("something behind it", "{" PATH "," SERVERS "} {}", "line 1, column 82", MISPLACED),
    NO_JSON("a bracket too many", "{" PATH "," SERVERS "}}", "line 1, column 81",
            "a closing bracket without an opening one"),
    NO_JSON("the wrong bracket", "{'Servers':[}", "line 1, column 13", "the wrong closing bracket"),
    NO_JSON("a comma missing", "{" PATH "\n" SERVERS "}", "line 2, column 1", MISPLACED),
    NO_JSON("a comma too many", "{" PATH "," SERVERS ", }", "line 1, column 82",
            "a comma with nothing after it"),
    NO_JSON("two commas", "{" PATH ",," SERVERS "}", "line 1, column 17", MISPLACED),
    NO_JSON("a colon missing", "{'Path' 'data'}", "line 1, column 9", MISPLACED),
    NO_JSON("a bad escape", "{'Path':'\\x'}", "line 1, column 10", MISPLACED),
    NO_JSON("half a surrogate pair", "{'Path':'\\ud800'}", "line 1, column 10", MISPLACED),
    NO_JSON("a NUL in a text", "{'Pa\0th':'data'}", "line 1, column 5", CONTROL),
    NO_JSON("a NUL in a text, escaped", "{'Path\\u0000':'data'}", "line 1, column 7",
            "\\u0000 is not allowed in a string"),
    NO_JSON("a NUL between", "{\0'Path':'data'}", "line 1, column 2", "a control character"),
    NO_JSON("a NUL behind", "{" PATH "," SERVERS "}\0", "line 1, column 81", "a control character"),
    NO_JSON("a tab in a text", "{'Path':'da\tta'}", "line 1, column 12", CONTROL),
    NO_JSON("a quote missing", "{'Path':'data,\n'Servers':[]}", "line 1, column 15", CONTROL),
    NO_JSON("too deep", "[[[[[[[[[]]]]]]]]]", "line 1, column 9", "nested too deeply"),
    NO_JSON("a leading zero", WITH("'HeartbeatMs':050"), "line 1, column 95",
            "a number with a leading zero"),
    NO_JSON("a point without digits", WITH("'HeartbeatMs':5."), "line 1, column 97",
            "a number needs digits after its decimal point"),
    NO_JSON("an exponent without digits", WITH("'HeartbeatMs':5e"), "line 1, column 97",
            "a number needs digits in its exponent"),
    NO_JSON("a minus without digits", WITH("'HeartbeatMs':-"), "line 1, column 96",
            "a number needs digits"),
    NO_JSON("a plus", WITH("'HeartbeatMs':+5"), "line 1, column 95",
            "a character that JSON does not allow here"),
    NO_JSON("a hexadecimal number", WITH("'HeartbeatMs':0x5"), "line 1, column 96",
            "a word without quotes"),
    NO_JSON("a number without end",
            WITH("'HeartbeatMs':"
                 "1234567890123456789012345678901234567890123456789012345678901"),
            "line 1, column 95", "a number with too many digits"),
    NO_JSON("a word without quotes", "{Path:'data'}", "line 1, column 2", "a word without quotes"),
    NO_JSON("a word in another case", WITH("'Flush':True"), "line 1, column 89",
            "a word without quotes"),
    NO_JSON("a comment", "{ // the folder\n" PATH "}", "line 1, column 3", "JSON has no comments"),

    /* Keys. */
    BAD("no object", "[]", "must hold an object, not a list"),
    BAD("an unknown key", WITH("'Colour':'red'"), "Colour: unknown key"),
    BAD("an unknown key, nearly known", WITH("'HartbeatMs':50"),
        "HartbeatMs: unknown key (did you mean \"HeartbeatMs\"?)"),
    BAD("an unknown key of a server",
        OF("{'Id':0,'Host':'a','ClientPort':1,'LogPort':2,'clientprot':3}"),
        "Servers[0].clientprot: unknown key (did you mean \"ClientPort\"?)"),
    BAD("an unknown limit", WITH("'Limits':{'Valuebyte':1}"),
        "Limits.Valuebyte: unknown key (did you mean \"ValueBytes\"?)"),
    BAD("a key of another object", WITH("'ValueBytes':1"), "ValueBytes: unknown key"),
    BAD("an empty key", WITH("'':1"), ": unknown key"),
    BAD("a key with a line break in it", WITH("'a\\nb':1"), "a?b: unknown key"),
    BAD("a key twice", WITH(PATH), "Path: is given twice"),
    BAD("a key twice, in another case", WITH("'PATH':'other'"), "Path: is given twice"),
    BAD("a limit twice", WITH("'Limits':{'Clients':1,'Clients':1}"),
        "Limits.Clients: is given twice"),
    BAD("both names of a host", OF("{'Id':0,'Host':'a','Hostname':'a','ClientPort':1,'LogPort':2}"),
        "Servers[0].Hostname: is given, and \"Host\" too: keep one"),
    BAD("no Path", "{" SERVERS "}", "Path: is missing"),
    BAD("no Servers", "{" PATH "}", "Servers: is missing"),
    BAD("no Id", OF("{'Host':'a','ClientPort':1,'LogPort':2}"), "Servers[0].Id: is missing"),
    BAD("no Host", OF(SERVER_0 ",{'Id':1,'ClientPort':1,'LogPort':2}"),
        "Servers[1].Host: is missing"),
    BAD("no ClientPort", OF("{'Id':0,'Host':'a','LogPort':2}"),
        "Servers[0].ClientPort: is missing"),
    BAD("no LogPort", OF("{'Id':0,'Host':'a','ClientPort':2}"), "Servers[0].LogPort: is missing"),

    /* Types. */
    BAD("a number for a text", "{'Path':1," SERVERS "}",
        "Path: must be text in quotes, not a number"),
    BAD("null for a text", WITH("'Cluster':null"), "Cluster: must be text in quotes, not null"),
    BAD("a text for a number", WITH("'HeartbeatMs':'50'"),
        "HeartbeatMs: must be a number, not text"),
    BAD("true for a number", WITH("'HeartbeatMs':true"),
        "HeartbeatMs: must be a number, not true or false"),
    BAD("an object for a list", "{" PATH ",'Servers':{}}",
        "Servers: must be a list of servers, not an object"),
    BAD("a list for a server", OF("[]"), "Servers[0]: must be an object, not a list"),
    BAD("a list for the limits", WITH("'Limits':[]"), "Limits: must be an object, not a list"),
    BAD("a list for a host", OF(SERVER("0", "['a']", "1", "2")),
        "Servers[0].Host: must be text in quotes, not a list"),

    /* Ranges. */
    BAD("no server", OF(""), "Servers: must be 1 to 9 servers, not 0"),
    BAD("ten servers", OF("1,2,3,4,5,6,7,8,9,10"), "Servers: must be 1 to 9 servers, not 10"),
    BAD("an Id below 0", OF(SERVER("-1", "'a'", "1", "2")),
        "Servers[0].Id: must be a whole number from 0 to 2147483647, not -1"),
    BAD("an Id of 2^31", OF(SERVER("2147483648", "'a'", "1", "2")),
        "Servers[0].Id: must be a whole number from 0 to 2147483647, not 2147483648"),
    BAD("half an Id", OF(SERVER("0.5", "'a'", "1", "2")),
        "Servers[0].Id: must be a whole number from 0 to 2147483647, not 0.5"),
    BAD("port 0", OF(SERVER("0", "'a'", "0", "2")),
        "Servers[0].ClientPort: must be a whole number from 1 to 65535, not 0"),
    BAD("port 65536", OF(SERVER("0", "'a'", "1", "65536")),
        "Servers[0].LogPort: must be a whole number from 1 to 65535, not 65536"),
    BAD("beyond every number", OF(SERVER("0", "'a'", "1e400", "2")),
        "Servers[0].ClientPort: must be a whole number from 1 to 65535, not inf"),
    BAD("below every number", OF(SERVER("0", "'a'", "-1e400", "2")),
        "Servers[0].ClientPort: must be a whole number from 1 to 65535, not -inf"),
    BAD("an empty Path", "{'Path':''," SERVERS "}", "Path: must not be empty"),
    BAD("an empty Host", OF(SERVER("0", "''", "1", "2")),
        "Servers[0].Host: must name a host, and is empty"),
    BAD("a Host of all addresses in a list of several",
        OF(SERVER("0", "'a'", "1", "2") "," SERVER("1", "'0.0.0.0'", "1", "2")),
        "Servers[1].Host: other nodes cannot connect to 0.0.0.0. Put the node's own host name or "
        "address here, and add \"Listen\": \"0.0.0.0\""),
    BAD("the same of IPv6", OF(SERVER("0", "'::'", "1", "2") "," SERVER("1", "'a'", "1", "2")),
        "Servers[0].Host: other nodes cannot connect to ::. Put the node's own host name or "
        "address here, and add \"Listen\": \"::\""),
    BAD("a Listen with its port",
        OF("{'Id':0,'Host':'a','Listen':'b:1','ClientPort':1,'LogPort':2}"),
        "Servers[0].Listen: \"b:1\" is not a host: give the port separately (ClientPort, LogPort)"),
    BAD("a Host with its port", OF(SERVER("0", "'localhost:9000'", "1", "2")),
        "Servers[0].Host: \"localhost:9000\" is not a host: give the port separately (ClientPort, "
        "LogPort)"),
    BAD("a Host with a line break", OF(SERVER("0", "'a\\nb'", "1", "2")),
        "Servers[0].Host: \"a?b\" is not a host: a name has letters, digits, '.', '-' and '_', and "
        "does not begin with '-'"),
    BAD("an empty Cluster", WITH("'Cluster':''"),
        "Cluster: must be 1 to 63 letters, digits, '.', '_' or '-', not \"\""),
    BAD("a Cluster with a space", WITH("'Cluster':'my kv'"),
        "Cluster: must be 1 to 63 letters, digits, '.', '_' or '-', not \"my kv\""),
    BAD("a long Cluster",
        WITH("'Cluster':'0123456789012345678901234567890123456789012345678901234567890123'"),
        "Cluster: must be 1 to 63 letters, digits, '.', '_' or '-', not "
        "\"0123456789012345678901234567890123456789012345678901234567890123\""),
    BAD("unknown Reads", WITH("'Reads':'follower'"),
        "Reads: must be \"majority\" or \"lease\", not \"follower\""),
    BAD("an unknown Flush", WITH("'Flush':'never'"),
        "Flush: must be \"aio\" or \"sync\", not \"never\""),
    BAD("an unknown LogLevel", WITH("'LogLevel':'loud'"),
        "LogLevel: must be \"debug\", \"info\", \"warn\" or \"error\", not \"loud\""),
    BAD("a limit beyond its range", WITH("'Limits':{'ValueBytes':67108865}"),
        "Limits.ValueBytes: must be a whole number from 1 to 67108864, not 67108865"),

    /* One value against another. */
    BAD("an Id twice", OF(SERVER_0 "," SERVER_1 "," SERVER("1", "'b'", "1", "2")),
        "Servers[2].Id: 1 is already the Id of Servers[1]"),
    BAD("a ClientPort twice", OF(SERVER_0 "," SERVER("1", "'A'", "9000", "2")),
        "Servers[1].ClientPort: 9000 on this host is already Servers[0].ClientPort"),
    BAD("a LogPort that is a ClientPort", OF(SERVER_0 "," SERVER("1", "'a'", "1", "9000")),
        "Servers[1].LogPort: 9000 on this host is already Servers[0].ClientPort"),
    BAD("a server with one port for both", OF(SERVER("0", "'a'", "1", "1")),
        "Servers[0].LogPort: 1 on this host is already Servers[0].ClientPort"),
    BAD("an AdminPort that another server has as LogPort",
        OF(SERVER_0 ",{'Id':1,'Host':'a','ClientPort':1,'LogPort':2,'AdminPort':8000}"),
        "Servers[1].AdminPort: 8000 on this host is already Servers[0].LogPort"),
    BAD("heartbeats as slow as elections", WITH("'HeartbeatMs':150"),
        "ElectionMinMs: is 150, and must be at least 300 (twice HeartbeatMs, or one late "
        "heartbeat would start an election)"),
    BAD("heartbeats just too slow", WITH("'HeartbeatMs':76"),
        "ElectionMinMs: is 150, and must be at least 152 (twice HeartbeatMs, or one late "
        "heartbeat would start an election)"),
    BAD("elections upside down", WITH("'ElectionMinMs':301"),
        "ElectionMaxMs: is 300, and must be at least 301 (ElectionMinMs)"),
    BAD("one connection larger than all", WITH("'Limits':{'ClientMemoryBytes':67108863}"),
        "Limits.ClientMemoryBytes: is 67108863, and must be at least 67108864 "
        "(Limits.OutputBytes)"),
    BAD("batches larger than a file of the log", WITH("'Limits':{'SegmentBytes':2097151}"),
        "Limits.SegmentBytes: is 2097151, and must be at least 2097152 (Limits.BatchBytes + 1 MiB, "
        "so that it holds a batch)"),
    BAD("a log file of broken pages", WITH("'Limits':{'SegmentBytes':3145729}"),
        "Limits.SegmentBytes: is 3145729, and must be a multiple of 4096"),
};

START_TEST(a_mistake_is_one_line_with_file_key_and_reason)
{
    struct config config;
    struct error error = { .text = "" };
    int code = parse_bytes(bad[_i].text, bad[_i].size, &config, &error);
    ck_assert_msg(code < 0, "%s: accepted", bad[_i].name);
    ck_assert_msg(strcmp(error.text, bad[_i].expected) == 0, "%s:\n     got: %s\nexpected: %s",
                  bad[_i].name, error.text, bad[_i].expected);
}
END_TEST

/* Each limit's range ends where the table in docs/configuration.md says. */
static const struct {
    const char *name;
    uint64_t min, max;
} ranges[] = {
    { "KeyBytes", 250, 65535 },
    { "ValueBytes", 1, 67108864 },
    { "Clients", 1, 1000000 },
    { "Pipeline", 1, 65536 },
    { "OutputBytes", 1048576, 2147483648 },
    { "ClientMemoryBytes", 1048576, 35184372088832 },
    { "RequestTimeoutMs", 100, 3600000 },
    { "ScriptMs", 100, 86400000 },
    { "UncommittedBytes", 1048576, 1099511627776 },
    { "BatchBytes", 65536, 16777216 },
    { "StoreBytes", 1048576, 64424509440 },
    { "ChangesBytes", 1048576, 1099511627776 },
    { "LogCacheBytes", 65536, 35184372088832 },
    { "PeerWindowBytes", 65536, 1073741824 },
    { "SegmentBytes", 65536, 1073741824 },
    { "SnapshotLogBytes", 4096, 1099511627776 },
    { "LogTailBytes", 0, 1099511627776 },
};

/* Whether the key's own range lets `number` pass; what other keys say about it does not count. */
static bool is_in_range(const char *name, uint64_t number)
{
    char text[512], refused[128];
    struct config config;
    struct error error = { .text = "" };
    int size = snprintf(text, sizeof text, WITH("'Limits':{'%s':%" PRIu64 "}"), name, number);
    (void)snprintf(refused, sizeof refused, "Limits.%s: must be a whole number from", name);
    int code = parse_bytes(text, (size_t)size, &config, &error);
    return code == 0 || !strstr(error.text, refused);
}

START_TEST(a_limit_has_the_range_that_is_documented)
{
    const char *name = ranges[_i].name;

    ck_assert_msg(is_in_range(name, ranges[_i].min), "%s: its minimum is refused", name);
    ck_assert_msg(is_in_range(name, ranges[_i].max), "%s: its maximum is refused", name);
    ck_assert_msg(!is_in_range(name, ranges[_i].min - 1), "%s: one less passes", name);
    ck_assert_msg(!is_in_range(name, ranges[_i].max + 1), "%s: one more passes", name);
}
END_TEST

START_TEST(a_file_cut_anywhere_is_refused)
{
    const char *text = WITH("'Cluster':'x','Limits':{'Clients':10}");
    struct config config;
    struct error error;

    for (size_t size = 0; size < strlen(text); size++)
        ck_assert_msg(parse_bytes(text, size, &config, &error) < 0, "cut to %zu bytes", size);
}
END_TEST

/* Any one byte replaced by any other: whatever comes of it, it is one whole line or a good file. */
START_TEST(a_file_with_any_wrong_byte_does_no_harm)
{
    const char *text = WITH("'Limits':{'Clients':10}");
    size_t size = strlen(text);
    char *copy = malloc(size);
    struct config config;

    ck_assert_ptr_nonnull(copy);
    for (size_t i = 0; i < size; i++) {
        for (int byte = 0; byte < 256; byte++) {
            struct error error = { .text = "" };
            memcpy(copy, text, size);
            quote(copy, size);
            copy[i] = (char)byte;
            if (config_parse(copy, size, FILE_NAME, &config, &error) == 0)
                continue;
            ck_assert_msg(strncmp(error.text, FILE_NAME ": ", strlen(FILE_NAME ": ")) == 0 &&
                              strcspn(error.text, "\n\r") == strlen(error.text),
                          "byte %zu as %d: %s", i, byte, error.text);
        }
    }
    free(copy);
}
END_TEST

START_TEST(a_long_text_is_refused_and_quoted_in_part)
{
    static char text[CONFIG_PATH_MAX + 512];
    struct config config;
    struct error error = { .text = "" };
    char long_word[CONFIG_PATH_MAX + 1];

    memset(long_word, 'x', CONFIG_PATH_MAX);
    long_word[CONFIG_PATH_MAX] = '\0';
    int size = snprintf(text, sizeof text, "{'Path':'%s'," SERVERS "}", long_word);
    ck_assert_int_lt(parse_bytes(text, (size_t)size, &config, &error), 0);
    ck_assert_str_eq(error.text, FILE_NAME ": Path: is 3072 bytes long; at most 3071 are possible");

    size = snprintf(text, sizeof text, "{'Path':'%s'," SERVERS "}", long_word + 1);
    ck_assert_int_lt(parse_bytes(text, (size_t)size, &config, &error), 0);
    ck_assert_str_eq(error.text, FILE_NAME ": Path: is too long: with the file's folder, at most "
                                           "3071 bytes are possible");

    size = snprintf(text, sizeof text, "{" PATH ",'Servers':[" SERVER("0", "'%s'", "1", "2") "]}",
                    long_word + CONFIG_PATH_MAX - 254);
    ck_assert_int_lt(parse_bytes(text, (size_t)size, &config, &error), 0);
    ck_assert_str_eq(error.text,
                     FILE_NAME ": Servers[0].Host: is 254 bytes long; at most 253 are possible");

    size = snprintf(text, sizeof text, "{'%s':1}", long_word);
    ck_assert_int_lt(parse_bytes(text, (size_t)size, &config, &error), 0);
    ck_assert_uint_lt(strlen(error.text), 200);
}
END_TEST

START_TEST(a_callers_missing_error_is_no_crash)
{
    struct config config;
    ck_assert_int_lt(config_parse("", 0, FILE_NAME, &config, NULL), 0);
    ck_assert_int_lt(config_parse("{}", 2, FILE_NAME, &config, NULL), 0);
}
END_TEST

/* -- The file ---------------------------------------------------------------------------------- */

struct folder {
    struct os *os;
    char path[64];
    char file[96];
};

static struct folder open_folder(void)
{
    struct folder folder = { .os = os_linux_new(), .path = "/tmp/raftkv-config-XXXXXX" };
    ck_assert_ptr_nonnull(folder.os);
    ck_assert_ptr_nonnull(mkdtemp(folder.path));
    (void)snprintf(folder.file, sizeof folder.file, "%s/server.json", folder.path);
    return folder;
}

static void write_file(const struct folder *folder, const char *text, size_t size)
{
    FILE *file = fopen(folder->file, "w");
    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(text, 1, size, file), size);
    ck_assert_int_eq(fclose(file), 0);
}

static void close_folder(struct folder *folder)
{
    (void)unlink(folder->file);
    ck_assert_int_eq(rmdir(folder->path), 0);
    os_linux_free(folder->os);
}

START_TEST(a_file_is_read_from_disk)
{
    struct folder folder = open_folder();
    struct config config;
    struct error error = { .text = "" };
    char text[] = "{" PATH "," SERVERS "}\n", expected[128];

    quote(text, sizeof text - 1);
    write_file(&folder, text, sizeof text - 1);
    int code = config_read(folder.os, folder.file, &config, &error);
    ck_assert_msg(code == 0, "%s", error.text);
    (void)snprintf(expected, sizeof expected, "%s/data", folder.path);
    ck_assert_str_eq(config.path, expected);
    close_folder(&folder);
}
END_TEST

/* A folder whose name is in a code page may be there. One that is not was meant to be another. */
START_TEST(a_file_in_a_code_page_is_not_guessed_at)
{
    struct folder folder = open_folder();
    struct config config;
    struct error error = { .text = "" };
    char text[] = "{'Path':'d\xe4ta'," SERVERS "}", data[128];

    quote(text, sizeof text - 1);
    write_file(&folder, text, sizeof text - 1);
    ck_assert_int_lt(config_read(folder.os, folder.file, &config, &error), 0);
    ck_assert_msg(strstr(error.text, ": Path: is not valid UTF-8") != NULL, "%s", error.text);

    (void)snprintf(data, sizeof data, "%s/d\xe4ta", folder.path);
    ck_assert_int_eq(mkdir(data, 0700), 0);
    ck_assert_int_eq(config_read(folder.os, folder.file, &config, &error), 0);
    ck_assert_str_eq(config.path, data);
    ck_assert_int_eq(rmdir(data), 0);
    close_folder(&folder);
}
END_TEST

START_TEST(a_pipe_is_read_and_says_so)
{
    struct folder folder = open_folder();
    struct config config;
    struct error error = { .text = "" };
    char text[] = "{" PATH "," SERVERS "}";

    quote(text, sizeof text - 1);
    ck_assert_int_eq(mkfifo(folder.file, 0600), 0);
    pid_t child = fork();
    if (child == 0) {
        int writer = open(folder.file, O_WRONLY);
        _exit(write(writer, text, sizeof text - 1) == sizeof text - 1 ? 0 : 1);
    }
    int code = config_read(folder.os, folder.file, &config, &error);
    ck_assert_msg(code == 0, "%s", error.text);
    ck_assert(config.is_stream);
    ck_assert_str_eq(config.path, "data");
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
    close_folder(&folder);
}
END_TEST

START_TEST(a_missing_file_is_named)
{
    struct folder folder = open_folder();
    struct config config;
    struct error error = { .text = "" };
    char expected[160];

    ck_assert_int_eq(config_read(folder.os, folder.file, &config, &error), -ENOENT);
    (void)snprintf(expected, sizeof expected, "%s: cannot read it: No such file or directory",
                   folder.file);
    ck_assert_str_eq(error.text, expected);
    close_folder(&folder);
}
END_TEST

START_TEST(a_folder_is_no_file)
{
    struct folder folder = open_folder();
    struct config config;
    struct error error = { .text = "" };

    ck_assert_int_lt(config_read(folder.os, folder.path, &config, &error), 0);
    ck_assert_msg(strstr(error.text, ": cannot read it: Is a directory") != NULL, "%s", error.text);
    close_folder(&folder);
}
END_TEST

START_TEST(a_file_may_have_a_mebibyte_and_no_more)
{
    struct folder folder = open_folder();
    struct config config;
    struct error error = { .text = "" };
    const size_t size = CONFIG_FILE_BYTES_MAX;
    char *text = malloc(size + 1), start[] = "{" PATH "," SERVERS "}", expected[160];

    ck_assert_ptr_nonnull(text);
    memset(text, ' ', size + 1);
    memcpy(text, start, sizeof start - 1);
    quote(text, sizeof start - 1);
    write_file(&folder, text, size);
    int code = config_read(folder.os, folder.file, &config, &error);
    ck_assert_msg(code == 0, "%s", error.text);

    write_file(&folder, text, size + 1);
    ck_assert_int_lt(config_read(folder.os, folder.file, &config, &error), 0);
    (void)snprintf(expected, sizeof expected, "%s: has more than 1048576 bytes", folder.file);
    ck_assert_str_eq(error.text, expected);
    free(text);
    close_folder(&folder);
}
END_TEST

START_TEST(a_bad_name_of_a_file_is_refused)
{
    static char long_name[CONFIG_PATH_MAX + 1];
    struct os *os = os_linux_new();
    struct config config;
    struct error error = { .text = "" };

    ck_assert_ptr_nonnull(os);
    ck_assert_int_lt(config_read(os, "", &config, &error), 0);
    ck_assert_str_eq(error.text, ": the name of the file is empty");

    ck_assert_int_lt(config_read(os, "no\nsuch", &config, &error), 0);
    ck_assert_str_eq(error.text, "no?such: cannot read it: No such file or directory");

    memset(long_name, 'n', CONFIG_PATH_MAX);
    ck_assert_int_lt(config_read(os, long_name, &config, &error), 0);
    const char *reason = "n: the name of the file is longer than 3071 bytes";
    ck_assert_msg(strncmp(error.text, "...n", 4) == 0 && strstr(error.text, reason) != NULL, "%s",
                  error.text);
    os_linux_free(os);
}
END_TEST

/* -- Hosts ---------------------------------------------------------------------------------------- */

static const struct {
    const char *host, *mistake; /* NULL: none */
} hosts[] = {
    { "localhost", NULL },
    { "db-1.example.com", NULL },
    { "db-1.example.com.", NULL },
    { "my_node", NULL },
    { "3com", NULL },
    { "123456789012", NULL }, /* a container's name may have no letter */
    { "127.0.0.1", NULL },
    { "127.1", NULL },
    { "::", NULL },
    { "::1", NULL },
    { "1::", NULL },
    { "2001:db8::8:800:200C:417A", NULL },
    { "1:2:3:4:5:6:7:8", NULL },
    { "1:2:3:4:5:6:7::", NULL },
    { "::ffff:10.0.0.1", NULL },
    { "1:2:3:4:5:6:10.0.0.1", NULL },
    { "fe80::1%eth0", NULL },
    { "localhost:9000", "give the port separately (ClientPort, LogPort)" },
    { "127.0.0.1:9000", "give the port separately (ClientPort, LogPort)" },
    { "cafe:9000", "give the port separately (ClientPort, LogPort)" },
    { "[::1]", "without brackets" },
    { "[::1]:9000", "without brackets" },
    { "http://localhost", "without http://" },
    { "localhost/", "without http://" },
    { " localhost", "a space" },
    { "local host", "a space" },
    { "localhost\t", "a space" },
    { "", "letters, digits" },
    { "-e", "letters, digits" },
    { "root@localhost", "letters, digits" },
    { "h\xc3\xb6st", "letters, digits" },
    { "a%eth0", "'%' is only for IPv6" },
    { ":", "give the port separately (ClientPort, LogPort)" },
    { ":::", "not an IPv6 address" },
    { "1:2:3:4:5:6:7", "not an IPv6 address" },
    { "1:2:3:4:5:6:7:8:9", "not an IPv6 address" },
    { "1:2:3:4:5:6:7:8::", "not an IPv6 address" },
    { "1::2::3", "not an IPv6 address" },
    { "12345::", "not an IPv6 address" },
    { "1::2:", "not an IPv6 address" },
    { ":1::2", "not an IPv6 address" },
    { "::g", "not an IPv6 address" },
    { "::10.0.0.256", "not an IPv6 address" },
    { "::10.0.0.1:2", "not an IPv6 address" },
    { "fe80::1", "needs its interface" },
    { "FEBF::1", "needs its interface" },
    { "fe80::1%", "interface after '%' is missing" },
    { "192.168.1.256", "four numbers" },
    { "10.0.0.0.1", "four numbers" },
    { "10.0.0.", "four numbers" },
    { "a..b", "two dots in a row" },
    { ".a", "two dots in a row" },
};

START_TEST(a_host_is_judged_without_a_look_up)
{
    const char *got = config_host_mistake(hosts[_i].host);

    if (hosts[_i].mistake)
        ck_assert_msg(got && strstr(got, hosts[_i].mistake), "'%s': %s", hosts[_i].host,
                      got ? got : "good");
    else
        ck_assert_msg(!got, "'%s': %s", hosts[_i].host, got);
}
END_TEST

/* -- Another file ------------------------------------------------------------------------------ */

#define SAME "{" PATH "," SERVERS "}"
static const struct {
    const char *newer, *now, *later;
} updates[] = {
    { SAME, "", "" },
    { "{" SERVERS "," PATH ",'Cluster':'raftkv','Limits':{}}", "", "" },
    { WITH("'LogLevel':'debug','Forward':true,'ServiceName':'shop'"),
      "LogLevel Forward ServiceName", "" },
    { WITH("'HeartbeatMs':60,'Limits':{'Clients':7,'LogCacheBytes':65536}"), "Limits.Clients",
      "HeartbeatMs Limits.LogCacheBytes" },
    { "{'Path':'other','Cluster':'b','Flush':'sync','Reads':'lease','PasswordFile':'p'," SERVERS
      "}",
      "", "Path Cluster Flush Reads PasswordFile" },
    { OF(SERVER_0 "," SERVER_1), "", "Servers" },
    { OF(SERVER("0", "'b'", "9000", "8000")), "", "Servers" },
    { OF("{'Id':0,'Host':'a','ClientPort':9000,'LogPort':8000,'Listen':'*'}"), "", "Servers" },
};

START_TEST(keys_change_at_once_or_at_the_next_start)
{
    struct config config = parse_good(SAME), newer = parse_good(updates[_i].newer);
    struct config_changes changes;
    struct error error;
    ck_assert_int_eq(config_update(&config, &newer, &changes, &error), 0);
    ck_assert_str_eq(changes.now, updates[_i].now);
    ck_assert_str_eq(changes.later, updates[_i].later);
    ck_assert_int_eq(config_update(&config, &newer, &changes, &error), 0);
    ck_assert_str_eq(changes.now, "");
    ck_assert_str_eq(changes.later, updates[_i].later); /* it still waits */
}
END_TEST

START_TEST(what_changes_must_go_with_what_does_not)
{
    struct config config = parse_good(SAME), newer, before = config;
    struct config_changes changes;
    struct error error;
    newer = parse_good(
        WITH("'LogLevel':'debug','Limits':{'BatchBytes':16777216,'SegmentBytes':33554432}"));
    ck_assert_int_eq(config_update(&config, &newer, &changes, &error), -EINVAL);
    ck_assert_ptr_nonnull(
        strstr(error.text, "takes effect at the next start: Limits.SegmentBytes"));
    ck_assert_int_eq(config.log_level, before.log_level);
    ck_assert_uint_eq(config.limits.batch_bytes, before.limits.batch_bytes);
}
END_TEST

/* Each is as low as release 0.2.0 allows beside its default of 1 MiB. */
static const struct {
    const char *text;
    uint32_t value_bytes;
} small_nodes[] = {
    { WITH("'Limits':{'OutputBytes':2097152,'UncommittedBytes':2097152}"), 32 << 20 },
    { WITH("'Limits':{'SegmentBytes':3145728}"), 32 << 20 },
    { WITH("'Limits':{'OutputBytes':2097152,'ClientMemoryBytes':2097152}"), 1 << 20 },
    { WITH("'Limits':{'ClientMemoryBytes':67108864}"), 16 << 20 },
    { WITH("'Limits':{'ClientMemoryBytes':67108864,'ValueBytes':33554432}"), 32 << 20 },
};

START_TEST(the_default_of_value_bytes_suits_a_small_node)
{
    ck_assert_uint_eq(parse_good(small_nodes[_i].text).limits.value_bytes,
                      small_nodes[_i].value_bytes);
}
END_TEST

START_TEST(a_server_is_found_by_its_id)
{
    struct config config = parse_good(OF(SERVER_0 "," SERVER("7", "'a'", "1", "2")));

    ck_assert_ptr_eq(config_find(&config, 0), &config.servers[0]);
    ck_assert_ptr_eq(config_find(&config, 7), &config.servers[1]);
    ck_assert_ptr_null(config_find(&config, 1));
}
END_TEST

START_TEST(what_to_listen_on_is_optional)
{
    static const struct {
        const char *more, *expected;
    } rows[] = {
        { "", "" },
        { "'Listen':'*',", "::" },
        { "'Listen':'All',", "::" },
        { "'Listen':'::',", "::" },
        { "'Listen':'0.0.0.0',", "0.0.0.0" },
        { "'listen':'eth0.example',", "eth0.example" },
    };
    struct config config;
    struct error error;
    char text[400];

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int size = snprintf(text, sizeof text,
                            "{" PATH ",'Servers':[{'Id':0,%s'Host':'0.0.0.0','ClientPort':1,"
                            "'LogPort':2}]}",
                            rows[i].more);
        ck_assert_msg(parse_bytes(text, (size_t)size, &config, &error) == 0, "%s", error.text);
        ck_assert_str_eq(config.servers[0].listen, rows[i].expected);
    }
}
END_TEST

START_TEST(an_open_port_is_named)
{
    static const struct {
        const char *more;
        bool is_open;
    } rows[] = {
        { "", true },
        { "'PasswordFile':'p',", false },
        { TLS "'ClientTls':'require',", true },
        { TLS "'ClientCertificates':'require',", true }, /* others speak without TLS */
        { TLS "'ClientCertificates':'require','ClientTls':'require',", false },
    };
    struct error error;
    char text[400];

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        (void)snprintf(text, sizeof text,
                       "{%s" PATH ",'Servers':[" SERVER("0", "'b'", "1", "2") "]}", rows[i].more);
        const struct config config = parse_good(text);
        ck_assert_msg(config_is_open(&config, &error) == rows[i].is_open, "%s", rows[i].more);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("config");
    TCase *reads = tcase_create("good files");
    TCase *refuses = tcase_create("mistakes");
    TCase *files = tcase_create("files");

    tcase_add_test(reads, what_to_listen_on_is_optional);
    tcase_add_test(reads, an_open_port_is_named);
    tcase_add_test(reads, a_short_file_gets_the_defaults);
    tcase_add_test(reads, every_key_reaches_its_field);
    tcase_add_loop_test(reads, a_good_file_is_read, 0, COUNT(good));
    tcase_add_loop_test(reads, path_is_relative_to_the_folder_of_the_file, 0, COUNT(paths));
    tcase_add_test(reads, a_server_is_found_by_its_id);
    tcase_add_loop_test(reads, the_default_of_value_bytes_suits_a_small_node, 0,
                        sizeof small_nodes / sizeof small_nodes[0]);
    tcase_add_loop_test(reads, keys_change_at_once_or_at_the_next_start, 0, COUNT(updates));
    tcase_add_test(reads, what_changes_must_go_with_what_does_not);
    tcase_add_loop_test(reads, a_host_is_judged_without_a_look_up, 0, COUNT(hosts));
    tcase_add_loop_test(reads, a_file_of_utf16_is_read, 0, COUNT(utf16));
    suite_add_tcase(suite, reads);

    tcase_add_loop_test(refuses, a_mistake_is_one_line_with_file_key_and_reason, 0, COUNT(bad));
    tcase_add_loop_test(refuses, a_limit_has_the_range_that_is_documented, 0, COUNT(ranges));
    tcase_add_test(refuses, a_file_cut_anywhere_is_refused);
    tcase_add_test(refuses, a_file_with_any_wrong_byte_does_no_harm);
    tcase_add_test(refuses, a_long_text_is_refused_and_quoted_in_part);
    tcase_add_test(refuses, a_callers_missing_error_is_no_crash);
    suite_add_tcase(suite, refuses);

    tcase_add_test(files, a_file_is_read_from_disk);
    tcase_add_test(files, a_file_in_a_code_page_is_not_guessed_at);
    tcase_add_test(files, a_pipe_is_read_and_says_so);
    tcase_add_test(files, a_missing_file_is_named);
    tcase_add_test(files, a_folder_is_no_file);
    tcase_add_test(files, a_file_may_have_a_mebibyte_and_no_more);
    tcase_add_test(files, a_bad_name_of_a_file_is_refused);
    suite_add_tcase(suite, files);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
