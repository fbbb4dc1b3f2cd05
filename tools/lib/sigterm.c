// SPDX-License-Identifier: LGPL-2.1-or-later
/* Deferring SIGTERM for a limited time; see kbroker/sigterm.h. */
#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <stdbool.h>
#include <time.h>
#include <unistd.h>

#include <kbroker/sigterm.h>

static struct {
	pid_t pid;
	uint32_t seconds;
	timer_t killer;
	sem_t wake;
	bool arrived;
} kbl_sigterm;

void kbroker_sigterm_kill_in(uint32_t seconds)
{
	/* A time of zero would switch the timer off. */
	const struct itimerspec when = { .it_value = { .tv_sec = seconds, .tv_nsec = 1 } };

	timer_settime(kbl_sigterm.killer, 0, &when, NULL);
}

static void kbl_sigterm_handle(int number __attribute__((unused)))
{
	int saved = errno;

	if (kbl_sigterm.pid != getpid()) {
		kbroker_sigterm_deliver();
	} else if (!__atomic_test_and_set(&kbl_sigterm.arrived, __ATOMIC_RELAXED)) {
		kbroker_sigterm_kill_in(kbl_sigterm.seconds);
		sem_post(&kbl_sigterm.wake);
	}
	errno = saved;
}

int kbroker_sigterm_defer(uint32_t seconds)
{
	const struct sigaction ours = { .sa_handler = kbl_sigterm_handle, .sa_flags = SA_RESTART };
	struct sigevent event = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL };
	struct sigaction before;

	sigaction(SIGTERM, NULL, &before);
	if (kbl_sigterm.pid == getpid() ||
	    (before.sa_handler != SIG_DFL && before.sa_handler != kbl_sigterm_handle))
		return -EBUSY;
	if (timer_create(CLOCK_MONOTONIC, &event, &kbl_sigterm.killer))
		return -errno;
	sem_init(&kbl_sigterm.wake, 0, 0);
	kbl_sigterm.seconds = seconds;
	kbl_sigterm.arrived = false;
	kbl_sigterm.pid = getpid();
	sigaction(SIGTERM, &ours, NULL);
	return 0;
}

void kbroker_sigterm_wait(void)
{
	TEMP_FAILURE_RETRY(sem_wait(&kbl_sigterm.wake));
}

void kbroker_sigterm_deliver(void)
{
	signal(SIGTERM, SIG_DFL);
	kill(getpid(), SIGTERM);
}
