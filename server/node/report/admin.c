#include "server/node/report/admin.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/admin/page.h"
#include "server/base/deadline.h"
#include "server/node/report/metrics.h"
#include "server/node/report/overview.h"
#include "server/node/start.h"
#include "server/node/state.h"

#define TEXT_BYTES (512u << 10) /* more than the longest answer */
#define TIME_PEERS_MS 1000

static const char plain[] = "text/plain; charset=utf-8", json[] = "application/json";

/* -- The answers ------------------------------------------------------------------------------- */

/* 503 asks for a restart of this node, so only a hanging disk counts: that the loop works, this
 * answer shows, and a restart would repair neither a lost majority nor a full disk. */
static int answer_livez(struct node *node, struct node_text *text)
{
    uint64_t flush_ms = node_flushing_ms(node);

    if (flush_ms < NODE_FLUSH_LIMIT_MS) {
        node_put(text, "ok\n");
        return 200;
    }
    node_put(text, "the disk has not finished a flush for %" PRIu64 " ms\n", flush_ms);
    return 503;
}

static int answer_readyz(struct node *node, struct node_text *text)
{
    const char *why;

    switch (node_ask_ready(node, &why)) {
    case NODE_IS_ASKING:
        return 0;
    case NODE_IS_READY:
        node_put(text, "ok\n");
        return 200;
    default:
        node_put(text, "no linearizable read is answered: %s\n", why);
        return 503;
    }
}

static int answer_leader(struct node *node, struct node_text *text)
{
    const struct raft *raft = &node->raft;
    bool leads = raft->role == RAFT_LEADER && raft->transfer_to == RAFT_NODE_NONE &&
                 node->phase == NODE_RUNNING;

    if (leads)
        node_put(text, "this node leads\n");
    else if (raft->leader == RAFT_NODE_NONE || raft->leader == raft->id)
        node_put(text, "there is no leader\n");
    else
        node_put(text, "node %" PRIu32 " leads\n", raft->leader);
    return leads ? 200 : 503;
}

static void put_metrics(struct node *node, struct node_text *text)
{
    node_put_metrics(node, text, false);
}

static void put_openmetrics(struct node *node, struct node_text *text)
{
    node_put_metrics(node, text, true);
}

struct page {
    const char *path, *type;
    bool is_open; /* to everyone: probes and balancers have no password */
    /* One of the two is set, and writes the answer. `answer` returns the HTTP status, or 0 if it
     * needs more time. `put` always gives 200. */
    int (*answer)(struct node *node, struct node_text *text);
    void (*put)(struct node *node, struct node_text *text);
};

/* For clients whose Accept header allows OpenMetrics. */
static const struct page openmetrics = {
    "/metrics", "application/openmetrics-text; version=1.0.0; charset=utf-8", false, NULL,
    put_openmetrics
};

static const struct page pages[] = {
    { "/livez", plain, true, answer_livez, NULL },
    { "/readyz", plain, true, answer_readyz, NULL },
    { "/leader", plain, true, answer_leader, NULL },
    { "/status", json, false, NULL, node_put_status },
    { "/cluster", json, false, NULL, node_put_cluster },
    { "/history", json, false, NULL, node_put_history },
    { "/metrics", "text/plain; version=0.0.4; charset=utf-8", false, NULL, put_metrics },
};
#define PAGE_COUNT (sizeof pages / sizeof pages[0])

static int list_pages(struct node *node, struct node_text *text)
{
    (void)node;
    node_put(text, "there is no such page; there are:");
    for (size_t i = 0; i < PAGE_COUNT; i++)
        node_put(text, " %s", pages[i].path);
    node_put(text, "\n");
    return 404;
}

static const struct page *find_page(const struct http_request *request)
{
    static const struct page unknown = { "", plain, false, list_pages, NULL };

    if (request->takes_openmetrics && http_path_is(request, openmetrics.path))
        return &openmetrics;
    for (size_t i = 0; i < PAGE_COUNT; i++)
        if (http_path_is(request, pages[i].path))
            return &pages[i];
    return &unknown;
}

static bool give_page(struct node *node, const struct http_request *request,
                      struct admin_answer *answer)
{
    struct node_text *text = &node->admin.text;
    const struct admin_file *file = admin_find_file(request->path, request->path_size);
    const struct page *page = find_page(request);

    if (file != NULL) {
        *answer = (struct admin_answer){ 200, file->type, file->bytes, file->size, 0 };
        return true;
    }
    text->size = 0;
    text->is_cut = false;
    *answer = (struct admin_answer){ .status = 200, .type = page->type };
    if (page->answer != NULL)
        answer->status = page->answer(node, text);
    else
        page->put(node, text);
    if (text->is_cut) {
        text->size = 0;
        node_put(text, "the answer is too long\n");
        *answer = (struct admin_answer){ .status = 500, .type = plain };
    }
    answer->bytes = text->bytes;
    answer->size = text->size;
    return answer->status != 0;
}

/* -- Who may ask ------------------------------------------------------------------------------- */

/* Programs on this machine need no password. OPTIONS tells nothing, and is the usual check of some
 * balancers. */
static bool is_open(const struct admin_caller *caller, const struct http_request *request)
{
    return request->method == HTTP_OPTIONS || find_page(request)->is_open ||
           os_address_is_loopback(&caller->address);
}

/* Asks for a user if the port of clients would. */
static enum clients_admission admit(struct node *node, const struct admin_caller *caller,
                                    const struct http_request *request, uint64_t *reply_ns)
{
    struct kv_argument user, password;
    struct http_login login;
    char address[64], from[96];

    os_address_format(&caller->address, address, sizeof address);
    snprintf(from, sizeof from, "%s (admin port)", address);
    struct clients_visitor visitor = { .from = from, .tls = caller->tls };
    if (http_read_login(request, &login)) {
        user = (struct kv_argument){ login.user, (uint32_t)login.user_size };
        password = (struct kv_argument){ login.password, (uint32_t)login.password_size };
        visitor.user = &user;
        visitor.password = &password;
    }
    enum clients_admission admission = clients_admit(node->clients, &visitor);
    *reply_ns = visitor.reply_ns;
    return admission;
}

struct refusal {
    int status; /* 0: none */
    const char *why;
};

static struct refusal judge(struct node *node, const struct admin_caller *caller,
                            const struct http_request *request, uint64_t *reply_ns)
{
    static const struct refusal needs_tls = { 403, "this needs TLS: ask https://, not http://\n" };
    static const struct refusal refusals[] = {
        [CLIENTS_ADMITTED] = { 0, NULL },
        [CLIENTS_ASKED] = { 401, "this needs a user and a password: curl --user NAME\n" },
        [CLIENTS_REFUSED] = { 401, "this is not the password\n" },
        [CLIENTS_UNREAD] = { 429, "too many wrong passwords have come from this address: try again "
                                  "later\n" },
        [CLIENTS_FORBIDDEN] = { 403, "this user may not read this: it needs +info\n" },
    };

    if (is_open(caller, request))
        return refusals[CLIENTS_ADMITTED];
    if (caller->tls == NULL && node_client_limits(node).needs_tls)
        return needs_tls; /* whatever the password: it was sent for all to read */
    return refusals[admit(node, caller, request, reply_ns)];
}

static bool on_request(void *context, const struct admin_caller *caller,
                       const struct http_request *request, struct admin_answer *answer)
{
    uint64_t reply_ns = 0;
    const struct refusal refusal = judge(context, caller, request, &reply_ns);

    if (refusal.status != 0)
        *answer =
            (struct admin_answer){ refusal.status, plain, refusal.why, strlen(refusal.why), 0 };
    else if (!give_page(context, request, answer))
        return false;
    answer->send_ns = reply_ns;
    return true;
}

/* -- The port ---------------------------------------------------------------------------------- */

static struct tls_context *find_tls(void *context)
{
    return node_client_limits(context).tls;
}

static void on_tls(void *context, const char *from)
{
    struct node *node = context;

    logger_write(&node->logger, LOGGER_WARN, "HTTPS on the admin port, which has no TLS",
                 "from=%s hint=\"use http://, or set CertificateFile\"", from);
}

int node_start_admin(struct node *node, struct error *error)
{
    const struct config_server *self = node->self;
    struct admin_owner owner = { .context = node,
                                 .on_request = on_request,
                                 .find_tls = find_tls,
                                 .on_tls = on_tls,
                                 .names = { self->host, self->listen, self->admin_listen },
                                 .name_count = 3 };
    int code = 0;

    if (node->admin_port.number == 0)
        return 0;
    node->admin.text = (struct node_text){ .bytes = malloc(TEXT_BYTES), .capacity = TEXT_BYTES };
    if (node->admin.text.bytes == NULL)
        abort();
    node->admin.port =
        admin_port_new(node->os, node->reactor, &node->admin_port.listener, &owner, &code);
    return node->admin.port == NULL ? node_refuse_port(&node->admin_port, code, error) : 0;
}

void node_stop_admin(struct node *node)
{
    admin_port_free(node->admin.port);
    free(node->admin.text.bytes);
}

/* Measures the round trips to other nodes. Only the admin port shows them, and an idle node has few
 * other reasons to wake up, so this happens in the turns of the heartbeats. */
static void time_peers(struct node *node)
{
    if (node->now_ns < node->admin.time_peers_ns)
        return;
    node->admin.time_peers_ns = node->now_ns + TIME_PEERS_MS * NODE_NS_PER_MS;
    peers_time(node->peers);
}

void node_admin_turn(struct node *node)
{
    if (node->admin.port == NULL)
        return;
    time_peers(node);
    admin_port_turn(node->admin.port, node->now_ns);
}

bool node_admin_is_busy(const struct node *node)
{
    return node->admin.port != NULL && admin_port_busy(node->admin.port);
}

uint64_t node_admin_deadline_ns(const struct node *node)
{
    uint64_t deadline_ns = 0;

    if (node->admin.port == NULL)
        return 0;
    sooner(&deadline_ns, admin_port_deadline_ns(node->admin.port));
    sooner(&deadline_ns, node_ready_deadline_ns(node));
    return deadline_ns;
}
