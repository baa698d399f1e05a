/* report/: what the node tells operators and their tools: `status`, metrics, the status page,
 * systemd. Other folders include this header only; files in report/ do not include it. */
#pragma once

#include "server/node/report/admin.h"
#include "server/node/report/digests.h"
#include "server/node/report/health.h"
#include "server/node/report/readyz.h"
#include "server/node/report/service.h"
#include "server/node/report/status.h"
#include "server/node/report/summary.h"
