// SPDX-License-Identifier: GPL-2.0-only

// franz BROKER TOPIC produce CODEC FIRST LAST: records with these numbers as keys and values
// franz BROKER TOPIC consume GROUP COUNT: print the values of so many as a member, and commit them
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	check(err)
	return n
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	broker, topic, args := os.Args[1], os.Args[2], os.Args[4:]
	if os.Args[3] == "produce" {
		client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.DefaultProduceTopic(topic),
			kgo.ProducerBatchCompression(codecs[args[0]]))
		check(err)
		var records []*kgo.Record
		for i := number(args[1]); i <= number(args[2]); i++ {
			text := []byte(strconv.Itoa(i))
			records = append(records, &kgo.Record{Key: text, Value: text})
		}
		check(client.ProduceSync(ctx, records...).FirstErr())
		client.Close()
		return
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(args[0]),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	check(err)
	for left := number(args[1]); left > 0; {
		fetches := client.PollRecords(ctx, left)
		check(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { fmt.Println(string(r.Value)) })
		left -= fetches.NumRecords()
	}
	check(client.CommitUncommittedOffsets(ctx))
	client.Close()
}
