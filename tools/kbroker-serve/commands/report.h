/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "kbroker-serve report", which writes its file on the host, even if the broker is not running. */
#ifndef KBROKER_SERVE_REPORT_H
#define KBROKER_SERVE_REPORT_H

/** ks_report() - write the file @name, which may be NULL or "-" as for kb_report_write() */
int ks_report(const char *name);

#endif /* KBROKER_SERVE_REPORT_H */
