// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * kbroker-tlsd: accepts the clients of the broker's TLS listeners, makes their handshakes
 * and hands them over to the module. Certificates and private keys stay in this process.
 *
 *	kbroker-tlsd [--daemon] [--supervised]
 *
 * The module has the list of listeners. This daemon has no state of its own, so it can be
 * started again at any time; it exits when there are no such listeners any more.
 */
#include <errno.h>
#include <string.h>
#include <sys/resource.h>

#include "common/bulletin.h"
#include "common/clock.h"
#include "common/sandbox.h"
#include "common/service.h"
#include "handshake.h"
#include "hasher.h"
#include "kernel.h"

/* Interval for checking the certificate files, and for retrying listeners that could not be opened */
#define REFRESH_MS	10000
/* Retry delay after a failed request to the kernel */
#define RETRY_MS	1000
/* The daemon exits after this time without a listener. */
#define IDLE_MS		5000

static struct kt_service service = {
	.name = "tlsd",
	.about = "Accepts the clients of the broker's TLS listeners, and does their handshakes.\n"
		 "'kbroker listener add --tls' starts it.\n",
	.renew = true,
};

static int bulletin;

static void take_signals(struct kt_source *source)
{
	(void)source;
	kt_service_take_signals(&service);
}

/* Raise the open file limit, because each handshake needs a descriptor. */
static void allow_files(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit))
		return;
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
}

/* Keep the capabilities to use the module, bind privileged ports, and read keys that belong to other users. */
static int confine(void)
{
	struct kt_sandbox sandbox = {
		.capabilities = KT_CAP(NET_ADMIN) | KT_CAP(NET_BIND_SERVICE) | KT_CAP(DAC_READ_SEARCH),
		.report = kt_log_in_handler,
	};
	int err = kt_sandbox_enter(&sandbox);

	if (err)
		kt_log("cannot drop privileges: %s", strerror(-err));
	else if (sandbox.lacks)
		kt_log("%s", sandbox.lacks);
	return err;
}

static int pause_ms(int64_t next_ms)
{
	int expire_ms = kt_handshakes_expire(), left_ms = (int)(next_ms - kt_now_ms());

	if (left_ms < 0)
		left_ms = 0;
	return expire_ms >= 0 && expire_ms < left_ms ? expire_ms : left_ms;
}

static void refresh(struct kt_listener *listeners)
{
	struct kt_expiries expiries = { 0 };
	struct kt_listener *listener;
	char why[KT_WHY_SIZE];

	if (kt_kernel_has_bare_plain() && kt_hasher_start(why))
		kt_log("%s", why);
	for (listener = listeners; listener; listener = listener->next) {
		kt_listener_refresh(listener, service.renew);
		kt_listener_list_expiries(listener, &expiries);
	}
	kt_expiries_post(&expiries, bulletin);
	kt_expiries_free(&expiries);
	for (listener = listeners; listener; listener = listener->next)
		kt_kernel_report(listener);
	service.renew = false;
}

static int serve(void)
{
	int64_t next_ms = 0, retry_ms = 0, idle_ms = kt_now_ms(), now_ms;
	struct kt_listener *listeners = NULL, *next;
	int err;

	while (!service.stopped) {
		now_ms = kt_now_ms();
		if (now_ms >= retry_ms &&
		    (service.renew || kt_kernel_has_news() || now_ms >= next_ms)) {
			err = kt_kernel_look(&listeners);
			if (err == -ENOENT) {
				kt_log("the module is not loaded");
				break;
			}
			refresh(listeners);
			next_ms = now_ms + (listeners ? REFRESH_MS : IDLE_MS);
			if (err) {
				kt_log("cannot ask the kernel for the listeners: %s", strerror(-err));
				retry_ms = now_ms + RETRY_MS;
				next_ms = retry_ms;
			}
		}
		if (listeners || kt_kernel_has_bare_plain())
			idle_ms = now_ms;
		else if (now_ms - idle_ms >= IDLE_MS)
			break;
		kt_loop_run(pause_ms(next_ms));
	}
	while (listeners) {
		next = listeners->next;
		kt_handshakes_drop(listeners);
		kt_listener_free(listeners);
		listeners = next;
	}
	return kt_service_status(&service);
}

int main(int argc, char **argv)
{
	static struct kt_source signals = { .ready = take_signals };

	kt_service_start(&service, argc, argv);
	signals.fd = service.signals;
	allow_files();
	bulletin = kt_bulletin_open(KT_BULLETIN_LISTENERS);
	if (bulletin < 0)
		kt_log("cannot publish the dates of the certificates: %s", strerror(-bulletin));
	if (kt_loop_init() || kt_loop_watch(&signals, false)) {
		kt_log("cannot start: %s", strerror(errno));
		return 1;
	}
	if (kt_handshakes_init() || confine())
		return 1;
	return serve();
}
