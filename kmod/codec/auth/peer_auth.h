/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * How two brokers of a cluster prove to each other that they know its secret:
 * the bytes inside two rounds of SaslAuthenticate, mechanism KBROKER-CLUSTER.
 *
 *	1. client	hello: u8 version, cluster id 16, node id be32, broker
 *			epoch be64, nonce 32
 *	   server	answer: node id be32, broker epoch be64, nonce 32, mac 32
 *	2. client	mac 32
 *	   server	its wall clock, ms, be64; the first release sends nothing.
 *			A u8 follows: the most connections that a follower may fetch over.
 *			The client is now known as a broker of the cluster
 *
 * A mac is the HMAC-SHA256, with the secret as its key, of a label for the side
 * that sends it and of everything that both sides have sent before, see
 * kbr_proof_transcript(). So a mac cannot be sent back to its sender or be used
 * on another connection.
 *
 * Pure functions: callers compute the macs and choose the nonces. Compare macs
 * with kbr_proof_mac_equal().
 */
#ifndef _KBR_CODEC_AUTH_PEER_AUTH_H
#define _KBR_CODEC_AUTH_PEER_AUTH_H

#include <linux/types.h>

#define KBR_PROOF_MECHANISM	"KBROKER-CLUSTER"
#define KBR_PROOF_VERSION	1
#define KBR_PROOF_CLUSTER_SIZE	16
#define KBR_PROOF_NONCE_SIZE	32
#define KBR_PROOF_MAC_SIZE	32

/* Size of an encoded struct kbr_proof_side: node id, broker epoch, nonce */
#define KBR_PROOF_SIDE_SIZE	(4 + 8 + KBR_PROOF_NONCE_SIZE)
#define KBR_PROOF_HELLO_SIZE	(1 + KBR_PROOF_CLUSTER_SIZE + KBR_PROOF_SIDE_SIZE)
#define KBR_PROOF_ANSWER_SIZE	(KBR_PROOF_SIDE_SIZE + KBR_PROOF_MAC_SIZE)
/* The transcript is the label without a terminator, the hello, and the answer without its mac. */
#define KBR_PROOF_LABEL_SIZE	14
#define KBR_PROOF_TRANSCRIPT_SIZE \
	(KBR_PROOF_LABEL_SIZE + KBR_PROOF_HELLO_SIZE + KBR_PROOF_SIDE_SIZE)

/**
 * struct kbr_proof_side - the identity and nonce that one broker sends
 * @id: node.id
 * @epoch: broker epoch, -1 none
 * @nonce: random, for this connection alone
 */
struct kbr_proof_side {
	s32 id;
	s64 epoch;
	u8 nonce[KBR_PROOF_NONCE_SIZE];
};

/**
 * struct kbr_proof - the values that both brokers have exchanged
 * @cluster: UUID of the cluster
 * @client: the broker that opened the connection
 * @server: the broker that accepted it
 */
struct kbr_proof {
	u8 cluster[KBR_PROOF_CLUSTER_SIZE];
	struct kbr_proof_side client;
	struct kbr_proof_side server;
};

/** kbr_proof_put_hello() - encode the client's first message */
void kbr_proof_put_hello(const struct kbr_proof *proof, u8 hello[KBR_PROOF_HELLO_SIZE]);
/** kbr_proof_get_hello() - decode a hello into @proof's cluster and client; -EPROTO: malformed or other version */
int kbr_proof_get_hello(struct kbr_proof *proof, const void *bytes, size_t len);
/** kbr_proof_put_answer() - encode the server's response to the hello */
void kbr_proof_put_answer(const struct kbr_proof *proof, const u8 mac[KBR_PROOF_MAC_SIZE],
			  u8 answer[KBR_PROOF_ANSWER_SIZE]);
/** kbr_proof_get_answer() - decode the server's handshake response into @proof->server and @mac; 0 or -EPROTO */
int kbr_proof_get_answer(struct kbr_proof *proof, const void *bytes, size_t len,
			 u8 mac[KBR_PROOF_MAC_SIZE]);
/** kbr_proof_transcript() - build the input of the server's mac, or of the client's if @server is false */
void kbr_proof_transcript(const struct kbr_proof *proof, bool server,
			  u8 transcript[KBR_PROOF_TRANSCRIPT_SIZE]);
/** kbr_proof_mac_equal() - compare two macs in constant time */
bool kbr_proof_mac_equal(const u8 a[KBR_PROOF_MAC_SIZE], const u8 b[KBR_PROOF_MAC_SIZE]);

#endif /* _KBR_CODEC_AUTH_PEER_AUTH_H */
