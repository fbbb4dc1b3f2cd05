/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The start and the signals of the daemons that serve the broker of their network namespace. */
#ifndef KBROKER_COMMON_SERVICE_H
#define KBROKER_COMMON_SERVICE_H

#include <stdbool.h>

/**
 * struct kt_service - such a daemon
 * @name: its name without "kbroker-"
 * @about: the lines of --help that describe it
 * @signals: a descriptor that is readable when a signal has arrived
 * @supervised: it has the option of that name
 * @stopped: it has got SIGTERM or SIGINT
 * @renew: it has got SIGHUP; the daemon clears this
 */
struct kt_service {
	const char *name;
	const char *about;
	int signals;
	bool supervised;
	bool stopped;
	bool renew;
};

/** kt_service_start() - follow the options, and lock the pid file; exits if that fails */
void kt_service_start(struct kt_service *service, int argc, char **argv);
/** kt_service_take_signals() - note the signals that have arrived */
void kt_service_take_signals(struct kt_service *service);
/** kt_service_status() - the exit status of a daemon that ends without an error */
int kt_service_status(const struct kt_service *service);

#endif /* KBROKER_COMMON_SERVICE_H */
