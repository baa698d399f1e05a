/* Dates for people and logs, by ISO 8601 and in UTC. */
#pragma once

#include <stdint.h>

#define DATE_SIZE 25   /* with the final NUL */
#define DATE_DAY 10    /* the length of the day, with which the text begins */
#define DATE_MINUTE 16 /* and with hour and minute */

/* Writes "2027-03-01T12:00:00.000Z", and returns `text`. */
const char *date_text(uint64_t unix_ms, char text[DATE_SIZE]);
