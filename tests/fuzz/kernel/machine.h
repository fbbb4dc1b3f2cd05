/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The parts of the fuzzer that run an input. It runs alone in a user-mode kernel whose clock stands still until
 * all tasks sleep, so after a short sleep the module has done all that it can. Broker "a" runs in the network
 * namespace fuzz-a; in a cluster "b" runs in fuzz-b, and the fuzzer is their controller and their node 3.
 */
#ifndef _KBR_FUZZ_MACHINE_H
#define _KBR_FUZZ_MACHINE_H

#include "step.h"

#define ROOT		"/run/fuzz"
#define BROKERS		2
#define ADDRESS		"10.99.0.%u"
#define NOBODY		65534
#define CLUSTER_ID	"the-fuzz-cluster"
#define CLUSTER_SECRET	"a-secret-that-all-brokers-of-it-know"

enum port { PORT_PLAIN = 9092, PORT_SASL, PORT_DATA };

/* machine.c */
void machine_init(void);
void machine_run(const void *input, size_t size);
/* Lets the module work for so many microseconds, and takes what it sends. */
void settle(s64 us);
/* Sockets that are made from now on belong to the namespace of that broker. */
void enter(unsigned int broker);

/* rules.c: what must hold after each step and after each input */
extern int probe;
extern unsigned char rule_grades[128];
void rules_init(void);
void rules_begin(void);
/* The input has sent or received so many bytes. */
void rules_count(size_t bytes);
bool rules_busy(void);
/* False: the input has had its share of the machine. */
bool rules_check_step(void);
void rules_check_end(void);
void faults_end(void);

/* brokers.c */
extern bool clustered;
void brokers_init(void);
void brokers_begin(bool cluster);
void brokers_end(void);

/* controller.c */
void controller_init(void);
void controller_reset(void);
void controller_register(unsigned int broker);
bool controller_pump(void);

/* kafka.c */
void kafka_init(void);
void kafka_end(void);
bool kafka_pump(void);
/* Sends a frame without a header; its answer is remembered as auth_bytes. */
void kafka_send_token(const void *bytes, size_t len);
/* Makes @fd the slot's connection. */
void kafka_adopt(int fd);
/* The slot's socket, for bytes that are no request */
int kafka_garble(void);

/* tls.c */
void tls_init(void);

/* unix_client.c */
void unix_client_init(void);

/* records.c: what the step says of records, as a batch or in the record format of devices */
struct kbr_str build_batches(bool transactional, u64 end);
struct kbr_str build_record(void);

/* share.c */
struct kbr_str build_share_call(void);

/* login.c */
void login_init(void);
void login_end(void);
void login_take_file(int fd, bool tokens);
bool login_pump(void);

/* tier.c */
void tier_init(void);
void tier_end(void);
void tier_take_file(int fd, unsigned int broker);
bool tier_pump(void);

/* device.c */
void device_init(void);
void device_end(void);

/* netlink.c */
void netlink_init(void);
void netlink_end(void);
/* Called for each message that answers the next command, whose attributes are remembered as "nl.NAME". */
extern void (*netlink_each)(unsigned int slot);
/* The error of the last command, as a positive number */
extern int netlink_error;
/* Takes the events that have come; true if there were any for the controller. */
bool netlink_events(unsigned int broker);
const u8 *topic_id(const char *name);

#endif
