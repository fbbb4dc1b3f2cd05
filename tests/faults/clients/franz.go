// SPDX-License-Identifier: GPL-2.0-only

// franz SERVERS: runs a producer and a group consumer of franz-go. They report to the ledger on
// standard output, as README.rst describes, and the producer stops when standard input ends.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	topic       = "records"
	partitions  = 3
	apiVersions = 18
	run         = 10
	pause       = 40 * time.Millisecond
)

// The library calls this hook after each attempt to read a response.
type witness string

func (name witness) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration,
	err error) {
	if key == apiVersions && errors.Is(err, io.EOF) {
		fmt.Println(name, "unanswered")
	}
}

func open(name string, options ...kgo.Opt) *kgo.Client {
	prefix := func() string { return time.Now().Format("15:04:05.000 ") + name + " " }
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.AlwaysRetryEOF(), kgo.WithHooks(witness(name)),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, prefix)))...)
	if err != nil {
		panic(err)
	}
	return client
}

func produce(name string, writing context.Context) {
	// The library would otherwise start a new epoch after a fatal error, and only log it.
	lost := kgo.ProducerOnDataLossDetected(func(_ string, partition int32) {
		fmt.Println(name, "died of a gap in the sequence numbers of partition", partition)
	})
	client := open(name, kgo.RecordPartitioner(kgo.ManualPartitioner()), lost)
	for number := 0; writing.Err() == nil; number++ {
		fmt.Println(name, "sent", number)
		record := &kgo.Record{Topic: topic, Partition: int32(number / run % partitions),
			Value: fmt.Appendf(nil, "%s:%d", name, number)}
		client.Produce(context.Background(), record, func(stored *kgo.Record, err error) {
			if err != nil {
				fmt.Println(name, "died", err)
			} else {
				fmt.Println(name, "acked", number, stored.Partition, stored.Offset)
			}
		})
		time.Sleep(pause)
	}
	if err := client.Flush(context.Background()); err != nil {
		panic(err)
	}
	fmt.Println(name, "done")
}

// The library joins the group again after it has reported the end of a session. That is the normal
// course for a member that was expelled or could not reach its coordinator.
func endsOnlySession(err error) bool {
	var session *kgo.ErrGroupSession
	var refusal *kerr.Error

	return errors.As(err, &session) && (!errors.As(err, &refusal) || refusal.Retriable ||
		refusal == kerr.UnknownMemberID || refusal == kerr.IllegalGeneration)
}

func consume(name string) {
	client := open(name, kgo.ConsumerGroup(name), kgo.ConsumeTopics(topic))
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, _ int32, err error) {
			if endsOnlySession(err) {
				fmt.Println(name, "retries", err)
			} else {
				fmt.Println(name, "died", err)
			}
		})
		fetches.EachRecord(func(record *kgo.Record) {
			fmt.Println(name, "read", record.Partition, record.Offset,
				string(record.Value))
		})
		time.Sleep(100 * time.Millisecond)
	}
}

func main() {
	writing, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	go produce("franz-producer", writing)
	consume("franz-consumer")
}
