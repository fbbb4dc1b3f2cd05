/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The constants of the handshake in link.h, which kbroker-serve also speaks. */
#ifndef _KBROKERD_NET_PROOF_H
#define _KBROKERD_NET_PROOF_H

/* The labels for deriving the key from the secret, and for binding it to a TLS connection */
#define KBD_KEY_LABEL		"kbrokerd"
#define KBD_BINDING_LABEL	"EXPORTER-Channel-Binding"

/** enum kbd_purpose - the purpose of a connection */
enum kbd_purpose {
	KBD_FOR_REQUESTS = 1,	/* frames of rpc.h */
	KBD_FOR_RAFT,		/* the Raft library's own messages */
	KBD_FOR_BROKER,		/* handed to the brokers (broker_links.h); only with TLS */
	KBD_FOR_DISCOVERY,	/* the server sends the members' addresses (discovery.h) */
	KBD_FOR_ECHO,		/* the server returns each frame (echo.h) */
};

#endif /* _KBROKERD_NET_PROOF_H */
