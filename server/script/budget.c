#include "server/script/budget.h"

#include <stddef.h>

const char script_too_slow[] = "ERR the script has taken too long";
const char script_reply_too_long[] =
    "ERR the answer is too long: the limit is half of ClientMemoryBytes";

bool script_look(struct script_budget *budget)
{
    if (budget->reached != NULL || budget->now_ns(budget->context) <= budget->until_ns)
        return budget->reached == NULL;
    if (budget->pause == NULL) {
        budget->reached = script_too_slow;
        return false;
    }
    budget->is_late = true;
    budget->on_late(budget->context);
    return true;
}

bool script_spend_or_pause(struct script_budget *budget, uint64_t steps)
{
    if (script_spend(budget, steps) && budget->is_late) {
        budget->is_late = false;
        budget->pause(budget->context);
    }
    return budget->reached == NULL;
}
