/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The form of the token with which people log in to the web page. */
#ifndef KBROKER_COMMON_WEB_TOKEN_H
#define KBROKER_COMMON_WEB_TOKEN_H

/* Minimum and maximum length of a token */
#define KB_WEB_TOKEN_MIN	16
#define KB_WEB_TOKEN_MAX	128
/* A token may contain only characters that are valid in cookies and headers. */
#define KB_WEB_TOKEN_CHARACTERS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/="

#endif /* KBROKER_COMMON_WEB_TOKEN_H */
