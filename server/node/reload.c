/* Applies a changed configuration while the node runs. Code that reads node->config at each use
 * needs nothing here. */
#include "server/node/apply.h"
#include "server/node/start.h"
#include "server/node/state.h"

bool node_wants_config(struct node *node)
{
    bool wants_config = node->wants_config;

    node->wants_config = false;
    return wants_config;
}

/* Reads the password file again. If that fails, the next client that sends a password makes the
 * node try again. Warns if all users can read the file, as the start does. */
static void read_passwords_again(struct node *node)
{
    const char *file = node->config->password_file;
    char quoted[LOGGER_QUOTE_MAX];
    struct error unread;

    if (passwords_read(&node->passwords, node->os, file, &unread) == 0 &&
        node->passwords.valid.is_public)
        logger_write(&node->logger, LOGGER_WARN, "everyone on this machine can read the passwords",
                     "file=%s hint=\"chmod o-r FILE\"", logger_quote(file, quoted));
}

void node_on_config(struct node *node, const struct config_changes *changes,
                    const struct error *error)
{
    char quoted[LOGGER_QUOTE_MAX];

    if (error != NULL) {
        logger_write(&node->logger, LOGGER_ERROR, "configuration not changed", "why=%s",
                     logger_quote(error->text, quoted));
        return;
    }
    node->logger.level = node->config->log_level;
    node->logger.format = node->config->log_format;
    node_read_encryption(node);
    node_warn_of_public_keys(node);
    const struct clients_limits limits = node_client_limits(node);
    clients_change_limits(node->clients, &limits);
    node_limit_store(node);
    if (limits.passwords != NULL)
        read_passwords_again(node);
    logger_write(&node->logger, LOGGER_INFO, "configuration read again", "changed=\"%s\"",
                 changes->now);
    if (changes->later[0] != '\0')
        logger_write(&node->logger, LOGGER_WARN, "takes effect at the next start", "keys=\"%s\"",
                     changes->later);
}
