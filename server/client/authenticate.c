/* Checks the passwords that clients send.
 *
 * The reply to a wrong password is delayed, each time twice as long, up to 0.8 s. Meanwhile the
 * connection is not read. Connections of the same address get their replies one after the other, at
 * least 0.1 s apart. If the reply would come later than after WAITS_NS, the password is refused
 * without a check.
 *
 * A right password gets its reply at once, unless wrong ones from the same address wait for their
 * replies: then it waits like another wrong one, so that silence tells nothing. This promises:
 *
 *     to who guesses        one guess in 0.8 s on a connection, and ten in a second from an
 *                           address, however many connections it opens
 *     to who shares that    a right password gets in within 3.2 s, while fewer than 25 other
 *     address               connections guess
 *     to other addresses    no delay
 *
 * After a right password, all passwords from its address are checked, and right ones are
 * accepted at once. So a misconfigured application cannot lock out others on the same machine. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "server/client/connection.h"

#define WAIT_NS 100000000u     /* delay of the first reply, and between two of an address */
#define WAIT_DOUBLED_MAX 3     /* how often the delay doubles */
#define WAITS_NS 3200000000u   /* largest delay; `raftkv` waits longer */
#define MINUTE_NS 60000000000u /* an address is logged once in this time, and forgotten after it */

static const struct kv_argument default_name = { (const uint8_t *)KV_DEFAULT_USER,
                                                 sizeof KV_DEFAULT_USER - 1 };

/* -- Addresses --------------------------------------------------------------------------------- */

void client_cut_host(const char *from, char host[PASSWORD_HOST_MAX])
{
    size_t size = strcspn(from, " ");

    while (size > 0 && from[size] != ':')
        size--;
    snprintf(host, PASSWORD_HOST_MAX, "%.*s", (int)size, from);
}

/* The row of the address. If there is none, it replaces the row of the address that has been quiet
 * for longest. */
static struct password_source *find_source(struct clients *clients, const char *from)
{
    struct password_source *found = &clients->password_sources[0];
    char host[PASSWORD_HOST_MAX];

    client_cut_host(from, host);
    for (int i = 0; i < PASSWORD_SOURCES_MAX && strcmp(found->host, host) != 0; i++) {
        struct password_source *source = &clients->password_sources[i];
        if (source->last_ns < found->last_ns || strcmp(source->host, host) == 0)
            found = source;
    }
    if (strcmp(found->host, host) != 0) {
        *found = (struct password_source){ 0 };
        memcpy(found->host, host, sizeof host);
    }
    if (clients->now_ns - found->last_ns >= MINUTE_NS)
        found->guesses = 0;
    found->last_ns = clients->now_ns;
    return found;
}

static void note_guess(struct clients *clients, struct password_source *source, const char *from)
{
    bool is_news = source->noted_ns == 0 || clients->now_ns - source->noted_ns >= MINUTE_NS;
    char why[CLIENT_NAME_MAX + 32];

    snprintf(why, sizeof why, "%s: wrong password", from);
    if (is_news && clients_note(clients, "client refused", why))
        source->noted_ns = clients->now_ns;
}

/* -- Replies that come late -------------------------------------------------------------------- */

/* The time at which a wrong password that arrives now gets its reply. */
static uint64_t find_turn(const struct password_source *source, uint64_t now_ns)
{
    uint64_t own_ns = now_ns + ((uint64_t)WAIT_NS << source->guesses);
    uint64_t next_ns = source->quiet_ns + WAIT_NS;

    return next_ns > own_ns ? next_ns : own_ns;
}

static void delay(struct client *client, uint64_t until_ns)
{
    struct list_link *delayed = &client->clients->delayed, *next = delayed;

    client->is_delayed = true;
    list_remove(&client->in_stalled);
    client->stalled_ns = until_ns;
    while (next->previous != delayed &&
           CONTAINER_OF(next->previous, struct client, in_stalled)->stalled_ns > until_ns)
        next = next->previous;
    list_append(next, &client->in_stalled); /* before `next` */
}

void clients_release_delayed(struct clients *clients, uint64_t until_ns)
{
    while (!list_is_empty(&clients->delayed)) {
        struct client *client = CONTAINER_OF(clients->delayed.next, struct client, in_stalled);
        if (client->stalled_ns > until_ns)
            return;
        list_remove(&client->in_stalled);
        client->is_delayed = false;
        if (client->is_send_blocked) { /* it was on `stalled` before */
            client->stalled_ns = clients->now_ns;
            list_append(&clients->stalled, &client->in_stalled);
        }
        client_queue_flush(client);
    }
}

/* -- Passwords --------------------------------------------------------------------------------- */

/* Reads the password file again, and logs an error if that fails: the operator may believe that old
 * passwords are no longer valid. */
static void refresh(struct clients *clients)
{
    struct passwords *passwords = clients->limits.passwords;
    bool was_stale = passwords->is_stale;
    struct error error;

    if (passwords_refresh(passwords, &error))
        return;
    clients->stats.password_reads_failed++;
    if (!was_stale)
        clients->owner.on_note(clients->owner.context,
                               "cannot read the passwords again: the old ones stay valid",
                               error.text);
}

bool clients_is_default_open(const struct clients *clients)
{
    const struct acl *fallback = clients->users.fallback;

    return fallback == NULL || (fallback->is_on && !fallback->needs_password);
}

bool clients_are_open(const struct clients *clients)
{
    return clients->limits.passwords == NULL && clients_is_default_open(clients);
}

/* -- Certificates ------------------------------------------------------------------------------ */

/* Reads the user's name from the client's certificate. False: there is none. `tls` may be NULL. */
static bool find_name(const struct tls *tls, char text[TLS_USER_MAX], struct kv_argument *name)
{
    if (tls == NULL || !tls_user(tls, text))
        return false;
    *name = (struct kv_argument){ (const uint8_t *)text, (uint32_t)strlen(text) };
    return true;
}

/* The ACL of the user that the certificate names; NULL if there is no such user, or it is off. */
static const struct acl *find_certified(const struct clients *clients, const struct tls *tls)
{
    char text[TLS_USER_MAX];
    struct kv_argument name;
    const struct acl *acl = find_name(tls, text, &name) ? users_find(&clients->users, &name) : NULL;

    return acl != NULL && acl->is_on ? acl : NULL;
}

/* Whether the certificate names anyone but `default`. The nodes' own certificate, which `raftkv`
 * shows where it can read their key, does not count. */
static bool is_guest(const struct tls *tls)
{
    char text[TLS_USER_MAX];
    struct kv_argument name;

    return tls != NULL && tls_shows_other(tls) &&
           !(find_name(tls, text, &name) && acl_is_default_user(&name));
}

/* Whether a client with this certificate is `default` without a password. Once there are users, a
 * guest's certificate never is: otherwise, disabling or deleting its user would give it all
 * permissions. Deleting the last user leaves `default` in the store (DELUSER_KEEP_DEFAULT). */
static bool is_open_to(const struct clients *clients, const struct tls *tls)
{
    return clients_are_open(clients) && (clients->users.count == 0 || !is_guest(tls));
}

static const struct tls *tls_of(const struct client *client)
{
    return client->tls == NULL ? NULL : client->tls->tls;
}

static void become_default(struct client *client)
{
    client->is_trusted = is_open_to(client->clients, tls_of(client));
    client->acl = client->clients->users.fallback;
    client->proof = is_guest(tls_of(client)) ? ACL_PROOF_GUEST : ACL_PROOF_NONE;
}

void client_begin_login(struct client *client)
{
    const struct acl *acl = find_certified(client->clients, tls_of(client));

    if (acl == NULL) {
        become_default(client);
        return;
    }
    client->is_trusted = true;
    client->acl = acl;
    client->proof = ACL_PROOF_CERTIFICATE;
}

/* -- Logins ------------------------------------------------------------------------------------ */

/* The result of checking a password. */
struct login {
    const struct acl *acl;
    uint32_t proof;
    uint64_t reply_ns; /* when to reply; 0: at once */
};

/* Checks a password. One from PasswordFile is accepted whatever the users are, so that operators
 * cannot be locked out. A `default` without a password accepts none: clients to which it is open
 * never get here. */
static bool accept(const struct clients *clients, const struct kv_argument *user,
                   const struct kv_argument *password, struct login *login)
{
    const bool is_default = acl_is_default_user(user);
    const struct acl *acl =
        is_default ? clients->users.fallback : users_find(&clients->users, user);

    if (is_default && clients->limits.passwords != NULL &&
        passwords_accept(clients->limits.passwords, password->bytes, password->size)) {
        login->acl = &acl_of_password_file;
        return true;
    }
    login->acl = acl;
    return acl != NULL && (acl->needs_password || !is_default) &&
           acl_accepts_password(acl, password, &login->proof);
}

static enum password_verdict judge(struct clients *clients, const char *from,
                                   const struct kv_argument *user,
                                   const struct kv_argument *password, struct login *login)
{
    *login = (struct login){ 0 };
    if (clients->limits.passwords != NULL)
        refresh(clients);
    struct password_source *source = find_source(clients, from);
    uint64_t turn_ns = find_turn(source, clients->now_ns);
    uint64_t last_ns = clients->now_ns + WAITS_NS;
    if (turn_ns > last_ns && !source->knows_one) {
        login->reply_ns = source->quiet_ns;
        return PASSWORD_UNREAD;
    }
    if (turn_ns > last_ns)
        turn_ns = last_ns;
    if (accept(clients, user, password, login)) {
        if (source->quiet_ns > clients->now_ns && !source->knows_one)
            login->reply_ns = turn_ns;
        source->guesses = 0;
        source->quiet_ns = 0;
        source->knows_one = true;
        return PASSWORD_RIGHT;
    }
    clients->stats.wrong_passwords++;
    note_guess(clients, source, from);
    source->quiet_ns = turn_ns;
    if (source->guesses < WAIT_DOUBLED_MAX)
        source->guesses++;
    login->reply_ns = turn_ns;
    return PASSWORD_WRONG;
}

enum password_verdict client_authenticate(struct client *client, const struct kv_argument *user,
                                          const struct kv_argument *password)
{
    char name[CLIENT_NAME_MAX];
    struct login login;

    if (user == NULL)
        user = &default_name;
    if (acl_is_default_user(user) && is_open_to(client->clients, tls_of(client))) {
        become_default(client);
        return PASSWORD_RIGHT;
    }
    const enum password_verdict verdict =
        judge(client->clients, client_name(client, name), user, password, &login);
    if (login.reply_ns != 0)
        delay(client, login.reply_ns);
    if (verdict == PASSWORD_WRONG)
        acl_log_add(client, "auth", &(struct kv_argument){ (const uint8_t *)"AUTH", 4 }, user);
    if (verdict == PASSWORD_RIGHT) { /* after a wrong password, an earlier login stays valid */
        client->acl = login.acl;
        client->proof = login.proof;
        client->is_trusted = true;
    }
    return verdict;
}

/* -- Those who ask at another port ------------------------------------------------------------- */

enum clients_admission clients_admit(struct clients *clients, struct clients_visitor *visitor)
{
    const struct acl *certified = find_certified(clients, visitor->tls);
    const struct kv_argument *user = visitor->user;
    struct login login;

    visitor->reply_ns = 0;
    if (is_open_to(clients, visitor->tls) && acl_may_monitor(clients->users.fallback))
        return CLIENTS_ADMITTED;
    if (certified != NULL && acl_may_monitor(certified))
        return CLIENTS_ADMITTED;
    if (visitor->password == NULL)
        return CLIENTS_ASKED;
    if (user == NULL || users_find(&clients->users, user) == NULL)
        user = &default_name;
    const enum password_verdict verdict =
        judge(clients, visitor->from, user, visitor->password, &login);
    visitor->reply_ns = login.reply_ns;
    if (verdict != PASSWORD_RIGHT)
        return verdict == PASSWORD_WRONG ? CLIENTS_REFUSED : CLIENTS_UNREAD;
    return acl_may_monitor(login.acl) ? CLIENTS_ADMITTED : CLIENTS_FORBIDDEN;
}
