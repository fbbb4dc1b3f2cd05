// SPDX-License-Identifier: GPL-2.0-only

// franz-login BROKER MECHANISM USER PASSWORD TOPIC COUNT: franz-go, for tests/compat/interop/logins.py
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func check(err error) {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func connect(broker, mechanism, user, password, topic string) *kgo.Client {
	authority, err := os.ReadFile(os.Getenv("KBROKER_CA"))
	check(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	options := []kgo.Opt{kgo.SeedBrokers(broker), kgo.DefaultProduceTopic(topic)}
	switch mechanism {
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	default:
		certificate, err := tls.LoadX509KeyPair(os.Getenv("KBROKER_KEYSTORE"), os.Getenv("KBROKER_KEYSTORE"))
		check(err)
		config.Certificates = []tls.Certificate{certificate}
	}
	client, err := kgo.NewClient(append(options, kgo.DialTLSConfig(config))...)
	check(err)
	return client
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	topic := os.Args[5]
	count, err := strconv.Atoi(os.Args[6])
	check(err)
	client := connect(os.Args[1], os.Args[2], os.Args[3], os.Args[4], topic)
	defer client.Close()
	check(client.Ping(ctx))
	for i := range count {
		check(client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint("record ", i))).FirstErr())
		time.Sleep(20 * time.Millisecond)
	}
	client.AddConsumeTopics(topic)
	got := 0
	for got < count {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		got += fetches.NumRecords()
	}
	fmt.Println(got, "records")
}
