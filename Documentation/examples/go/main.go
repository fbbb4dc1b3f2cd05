// SPDX-License-Identifier: GPL-2.0-only

// This program uses kbroker's devices with the standard library alone. "go build" compiles it.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const usage = `usage: example produce TOPIC KEY [NAME=VALUE]...  store standard input as one record with these headers
       example consume TOPIC                     print the records that are there
       example group TOPIC GROUP COUNT           print the group's next COUNT records
       example transaction TOPIC TOPIC KEY       store standard input in both topics, or in neither
       example work TOPIC GROUP DIRECTORY        save the value of each job in the file that its key names
`

func produce(topic, key string, headers []string) error {
	value, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	record := Record{Key: []byte(key), Value: value}
	for _, text := range headers {
		name, value, found := strings.Cut(text, "=")
		if !found {
			return fmt.Errorf("the header %q is not NAME=VALUE", text)
		}
		record.Headers = append(record.Headers, Header{name, []byte(value)})
	}
	producer, err := OpenProducer(topic)
	if err != nil {
		return err
	}
	defer producer.Close()
	return producer.Write(record)
}

// show prints a record's partition, offset, key, headers and value.
func show(r Record) error {
	var headers []string
	for _, h := range r.Headers {
		headers = append(headers, h.Name+"="+string(h.Value))
	}
	_, err := fmt.Printf("%d %d %s %s %s\n", r.Partition, r.Offset, r.Key, strings.Join(headers, ","), r.Value)
	return err
}

func consume(topic string) error {
	consumer, err := OpenConsumer(topic, false)
	if err != nil {
		return err
	}
	defer consumer.Close()
	for {
		record, err := consumer.Read()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := show(record); err != nil {
			return err
		}
	}
}

func group(topic, name, count string) error {
	n, err := strconv.ParseUint(count, 10, 64)
	if err != nil {
		return fmt.Errorf("the count %q is not a number", count)
	}
	member, err := OpenMember(topic, name)
	if err != nil {
		return err
	}
	defer member.Close()
	for ; n > 0; n-- {
		record, err := member.Read()
		if err != nil {
			return err
		}
		// After a failure here, the group gets the record again.
		if err := show(record); err != nil {
			return err
		}
	}
	return member.Commit()
}

func transaction(firstTopic, secondTopic, key string) error {
	value, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	first, err := OpenProducer(firstTopic)
	if err != nil {
		return err
	}
	defer first.Close()
	second, err := OpenProducer(secondTopic)
	if err != nil {
		return err
	}
	defer second.Close()

	txn, err := Begin(first, second)
	if err != nil {
		return err
	}
	defer txn.Close()
	for _, producer := range []*Device{first, second} {
		if err := producer.Write(Record{Key: []byte(key), Value: value}); err != nil {
			return err
		}
	}
	return txn.Commit()
}

func save(path string, data []byte) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := file.Write(data); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	// The name of a new file survives a power cut only once its directory is synced.
	directory, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer directory.Close()
	return directory.Sync()
}

// attempt rejects a job that can never succeed, and retries one that may succeed later.
func attempt(job Record, directory string) (Outcome, string) {
	name := string(job.Key)
	if name == "" || name[0] == '.' || strings.ContainsAny(name, "/\x00") {
		return Reject, "rejected: the key is not a plain file name"
	}
	if err := save(filepath.Join(directory, name), job.Value); err != nil {
		return Retry, "failed: " + err.Error()
	}
	return Accept, "accepted"
}

func work(topic, group, directory string) error {
	worker, err := OpenWorker(topic, group)
	if err != nil {
		return err
	}
	defer worker.Close()
	for {
		job, err := worker.Read()
		if err != nil {
			return err
		}
		outcome, report := attempt(job, directory)
		if err := worker.Ack(job, outcome); errors.Is(err, syscall.ESTALE) {
			report = "lost: the job is delivered again"
		} else if err != nil {
			return err
		}
		if _, err := fmt.Printf("job %d/%d, attempt %d: %s\n", job.Partition, job.Offset, job.Attempt, report); err != nil {
			return err
		}
	}
}

func main() {
	var err error
	switch a := os.Args[1:]; {
	case len(a) >= 3 && a[0] == "produce":
		err = produce(a[1], a[2], a[3:])
	case len(a) == 2 && a[0] == "consume":
		err = consume(a[1])
	case len(a) == 4 && a[0] == "group":
		err = group(a[1], a[2], a[3])
	case len(a) == 4 && a[0] == "transaction":
		err = transaction(a[1], a[2], a[3])
	case len(a) == 4 && a[0] == "work":
		err = work(a[1], a[2], a[3])
	default:
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "example:", err)
		os.Exit(1)
	}
}
