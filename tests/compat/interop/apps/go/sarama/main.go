// SPDX-License-Identifier: GPL-2.0-only

// sarama BROKER TOPIC produce CODEC FIRST LAST: records with these numbers as keys and values
// sarama BROKER TOPIC consume GROUP COUNT: print the values of so many as a member, and commit them
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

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

// member prints and marks records until it has enough of them.
type member struct {
	lock   sync.Mutex
	left   int
	enough context.CancelFunc
}

func (m *member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (m *member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case record, open := <-claim.Messages():
			if !open || !m.take(session, record) {
				return nil
			}
		case <-session.Context().Done():
			return nil
		}
	}
}

func (m *member) take(session sarama.ConsumerGroupSession, record *sarama.ConsumerMessage) bool {
	m.lock.Lock()
	defer m.lock.Unlock()
	if m.left == 0 {
		return false
	}
	fmt.Println(string(record.Value))
	session.MarkMessage(record, "")
	m.left--
	if m.left == 0 {
		m.enough()
	}
	return true
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	broker, topic, args := []string{os.Args[1]}, os.Args[2], os.Args[4:]
	config := sarama.NewConfig()
	if os.Args[3] == "produce" {
		config.Producer.Return.Successes = true
		config.Producer.RequiredAcks = sarama.WaitForAll
		config.Producer.Idempotent = true
		config.Net.MaxOpenRequests = 1
		check(config.Producer.Compression.UnmarshalText([]byte(args[0])))
		producer, err := sarama.NewSyncProducer(broker, config)
		check(err)
		var records []*sarama.ProducerMessage
		for i := number(args[1]); i <= number(args[2]); i++ {
			text := sarama.StringEncoder(strconv.Itoa(i))
			records = append(records, &sarama.ProducerMessage{Topic: topic, Key: text, Value: text})
		}
		check(producer.SendMessages(records))
		check(producer.Close())
		return
	}
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group, err := sarama.NewConsumerGroup(broker, args[0], config)
	check(err)
	m := &member{left: number(args[1]), enough: cancel}
	for ctx.Err() == nil {
		check(group.Consume(ctx, []string{topic}, m))
	}
	check(group.Close())
	if m.left != 0 {
		check(ctx.Err())
	}
}
