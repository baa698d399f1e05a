/* server.json: the cluster as its operator describes it. Every mistake gives an error with file,
 * key and reason. Keys are not case-sensitive.
 *
 *     { "Path": "data",
 *       "Cluster": "raftkv",
 *       "Servers": [ { "Id": 0, "Host": "localhost", "ClientPort": 9000, "LogPort": 8000 }, … ],
 *       "HeartbeatMs": 50, "ElectionMinMs": 150, "ElectionMaxMs": 300,
 *       "Flush": "aio", "LogLevel": "info",
 *       "Limits": { "ValueBytes": 1048576, … } } */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/error.h"
#include "server/base/logger.h"
#include "server/os/os.h"

#define CONFIG_SERVERS_MAX 9
#define CONFIG_CLUSTER_MAX 64 /* letters, digits, '.', '_', '-'; with the final NUL */
#define CONFIG_PATH_MAX 3072
#define CONFIG_FILE_BYTES_MAX (1u << 20)
#define CONFIG_SERVICE_FILE "/etc/raftkv/server.json" /* for the installed service raftkv@ID */
#define CONFIG_ADMIN_LISTEN "127.0.0.1"

enum config_flush { CONFIG_FLUSH_AIO, CONFIG_FLUSH_SYNC };
/* Whether connections are encrypted: none; those whose other side can; all. */
enum config_tls { CONFIG_TLS_UNSET, CONFIG_TLS_OFF, CONFIG_TLS_ALLOW, CONFIG_TLS_REQUIRE };
enum config_reads { CONFIG_READS_MAJORITY, CONFIG_READS_LEASE };

struct config_server {
    uint32_t id;              /* 0 to 2^31 - 1 */
    char host[OS_HOST_MAX];   /* the address for other machines */
    char listen[OS_HOST_MAX]; /* the address to listen on; "": that of `host` */
    uint16_t client_port, log_port;
    uint16_t admin_port;            /* 0: no admin port */
    char admin_listen[OS_HOST_MAX]; /* the address for the admin port; "": CONFIG_ADMIN_LISTEN */
};

/* "Limits": each has a default and a range (config/keys.c, limit_keys). */
struct config_limits {
    uint32_t key_bytes;           /* KeyBytes: one key, in RESP */
    uint32_t value_bytes;         /* ValueBytes: one value */
    uint32_t clients;             /* Clients: connections */
    uint32_t pipeline;            /* Pipeline: unanswered requests of one connection */
    uint32_t output_bytes;        /* OutputBytes: unread replies hold back requests */
    uint64_t client_memory_bytes; /* ClientMemoryBytes: buffers of all connections in total */
    uint32_t request_timeout_ms;  /* RequestTimeoutMs: from a request's first byte to its last */
    uint32_t script_ms;           /* ScriptMs: the longest script, by the clock */
    uint64_t uncommitted_bytes;   /* UncommittedBytes: entries proposed and not yet committed */
    uint32_t batch_bytes;         /* BatchBytes: the writes of one turn, or one larger command */
    uint64_t store_bytes;         /* StoreBytes: memory of the store */
    uint64_t changes_bytes;       /* ChangesBytes: the last changes, for those who watch */
    uint64_t log_cache_bytes;     /* LogCacheBytes: the newest entries, kept in memory */
    uint32_t peer_window_bytes;   /* PeerWindowBytes: entries in flight to one follower */
    uint32_t segment_bytes;       /* SegmentBytes: one file of the log; a multiple of 4096 */
    /* SnapshotLogBytes: a snapshot is due when the log after the last one is larger than this and
     * than that snapshot. LogTailBytes: log kept before a snapshot, for followers that are a little
     * behind. */
    uint64_t snapshot_log_bytes, log_tail_bytes;
};

struct config {
    char file[CONFIG_PATH_MAX]; /* as given */
    bool is_stream; /* `file` is a pipe or a descriptor of this process, and cannot be read again */
    /* The data of all nodes: resolved relative to the file's folder, or to the working directory if
     * the file is a stream. */
    char path[CONFIG_PATH_MAX];
    bool holds_pops;    /* "Pops": "at-least-once" */
    bool forwards_text; /* any node serves the text protocol; otherwise it names the leader */
    char password_file[CONFIG_PATH_MAX];    /* resolved like `path`; "": clients need no password */
    char cluster_key_file[CONFIG_PATH_MAX]; /* resolved too; "": links cannot be encrypted */
    enum config_tls peer_tls;               /* unset: CONFIG_TLS_REQUIRE if there is a key */
    /* For clients and the admin port; resolved, or "". The last one has who signs the certificates
     * of clients. */
    char certificate_file[CONFIG_PATH_MAX], certificate_key_file[CONFIG_PATH_MAX];
    char client_ca_file[CONFIG_PATH_MAX];
    enum config_tls client_tls; /* unset: CONFIG_TLS_ALLOW if there is a certificate */
    bool needs_client_certificate;
    char cluster[CONFIG_CLUSTER_MAX];
    char service_name[CONFIG_CLUSTER_MAX]; /* of the Sentinels that the nodes also are; "": any */
    int server_count;                      /* 1 to CONFIG_SERVERS_MAX */
    struct config_server servers[CONFIG_SERVERS_MAX];
    uint32_t heartbeat_ms, election_ms_min, election_ms_max;
    enum config_flush flush;
    enum config_reads reads; /* how a leader confirms that it still leads: raft/lease.h */
    enum logger_level log_level;
    enum logger_format log_format;
    struct config_limits limits;
};

/* Reads `file` through `os`. Returns 0, or a negative code with `error` set and `config` undefined.
 * The message is one line: "<file>: <key>: <reason>". */
int config_read(struct os *os, const char *file, struct config *config, struct error *error);

/* Reads the configuration from memory. `file` is for messages and for relative paths. Only its name
 * shows whether it is a stream. */
int config_parse(const char *text, size_t size, const char *file, struct config *config,
                 struct error *error);

#define CONFIG_NAMES_MAX 512 /* of all keys, with "Limits." */

/* The keys that differ in another file, separated by spaces: "LogLevel Limits.Clients". */
struct config_changes {
    char now[CONFIG_NAMES_MAX];   /* have taken effect */
    char later[CONFIG_NAMES_MAX]; /* take effect at the next start */
};

/* Takes the values from `newer` that may change while a node runs. -EINVAL, with `error` set: they
 * conflict with values that may not change, and `config` is as before. */
int config_update(struct config *config, const struct config *newer, struct config_changes *changes,
                  struct error *error);

/* Warning number `i`, from 0 on, about valid but risky settings, with advice. False: there are no
 * more. `is_public` is os_linux_is_public(). */
bool config_warning(const struct config *config, bool (*is_public)(const char *path), int i,
                    struct error *warning);
/* Whether only clients with a certificate get in: they need no password. */
bool config_needs_certificates(const struct config *config);
/* Whether clients of other machines need no password, with a warning. A node that runs knows better,
 * since the users may tell otherwise. */
bool config_is_open(const struct config *config, struct error *warning);

/* Why `text` cannot be a host, without asking the resolver: it must be a name or a numeric address,
 * IPv6 without brackets. NULL if it may be one. Does not check the length. */
const char *config_host_mistake(const char *text);
/* Whether it is all zeros (0.0.0.0, ::): all addresses of a machine, to which others cannot
 * connect. */
bool config_is_everywhere(const char *host);
/* Whether the name alone shows that only this machine can connect to it. */
bool config_is_loopback(const char *host);

/* Parses HOST:PORT, or [ADDRESS]:PORT for IPv6. False: invalid, and the results are undefined. */
bool config_parse_address(const char *text, char host[static OS_HOST_MAX], uint16_t *port);

const struct config_server *config_find(const struct config *config, uint32_t id);
