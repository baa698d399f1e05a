/* libcheck writes to a file where each assertion stands that holds, to say "after this point" if the
 * test crashes later. For a test with a million of them that is most of its time. So all programs are
 * linked with this file, and write down only the first of them, and a few of the others. */
#define FIRST 1000u
#define ONE_IN 1009u /* a prime, so that no loop always hides the same ones */

void __real__mark_point(const char *file, int line);
void __wrap__mark_point(const char *file, int line);

void __wrap__mark_point(const char *file, int line)
{
    static unsigned passed;

    if (++passed <= FIRST || passed % ONE_IN == 0)
        __real__mark_point(file, line);
}
