// SPDX-License-Identifier: GPL-2.0-only

// This file speaks the record format of kbroker's devices. The structs and numbers are those of
// <linux/kbroker.h>, and Documentation/ABI/testing/dev-kbroker has the rules.

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"unsafe"
)

// A Header is a name and a value, which is nil if it is null.
type Header struct {
	Name  string
	Value []byte
}

// A Record has a nil Key or Value if that is null. Write uses only Key, Value and Headers.
type Record struct {
	Key, Value []byte
	Headers    []Header
	Partition  int32
	Offset     int64
	Timestamp  int64 // in milliseconds since 1970
	Attempt    int   // 1 for the first delivery of a job
}

// An Outcome says what becomes of a job.
type Outcome uint32

const (
	Accept Outcome = 1 // The job is done.
	Retry  Outcome = 2 // The job comes again, until its attempts are used up.
	Reject Outcome = 3 // The job becomes a dead letter at once.
)

const (
	formatRecord   = 1
	workerExplicit = 1

	flagNullKey   = 1 << 0
	flagNullValue = 1 << 1
	flagByKey     = 1 << 2
	attemptShift  = 16

	iocSetFormat = 1
	iocTxnBegin  = 14
	iocTxnJoin   = 15
	iocTxnCommit = 16
	iocSetWorker = 19
	iocAck       = 20
)

type rawRecord struct {
	size, flags                  uint32
	partition                    int32
	headersCount                 uint32
	offset, timestamp            int64
	keyLen, valueLen, headersLen uint32
	leaderEpoch                  int32
}

type rawHeader struct {
	keyLen   uint32
	valueLen int32
}

type rawTxn struct{ timeoutMs, flags uint32 }

type rawWorkerMode struct{ jobs, flags uint32 }

type rawAck struct {
	offset         int64
	partition      int32
	outcome        Outcome
	delayMs, flags uint32
}

// bytesOf returns the memory of a value: the devices use the machine's byte order.
func bytesOf[T any](value *T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(value)), unsafe.Sizeof(*value))
}

// ioctl calls _IOW(0xB6, number, argument), or _IO(0xB6, number) if the argument is nil.
func ioctl(file *os.File, what string, number uintptr, argument []byte) (uintptr, error) {
	var none, write uintptr = 0, 1 << 30
	if strings.HasPrefix(runtime.GOARCH, "ppc") || strings.HasPrefix(runtime.GOARCH, "mips") {
		none, write = 1<<29, 4<<29
	}
	direction, pointer := none, unsafe.Pointer(nil)
	if argument != nil {
		direction, pointer = write, unsafe.Pointer(&argument[0])
	}
	request := direction | uintptr(len(argument))<<16 | 0xB6<<8 | number
	for {
		result, _, errno := syscall.Syscall(syscall.SYS_IOCTL, file.Fd(), request, uintptr(pointer))
		runtime.KeepAlive(file)
		if errno == 0 {
			return result, nil
		}
		if errno != syscall.EINTR {
			return 0, &os.PathError{Op: what, Path: file.Name(), Err: errno}
		}
	}
}

// A Device is an open node of a topic. One goroutine at a time may use it.
type Device struct {
	file   *os.File
	buffer []byte
	ends   bool
}

func open(topic, node string, mode int) (*Device, error) {
	// os.OpenFile would set O_NONBLOCK, with which the devices have further rules.
	path := "/dev/kbroker/" + topic + "/" + node
	fd, err := syscall.Open(path, mode|syscall.O_CLOEXEC, 0)
	for err == syscall.EINTR {
		fd, err = syscall.Open(path, mode|syscall.O_CLOEXEC, 0)
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	file := os.NewFile(uintptr(fd), path)
	format := uint32(formatRecord)
	if _, err := ioctl(file, "set the format of", iocSetFormat, bytesOf(&format)); err != nil {
		file.Close()
		return nil, err
	}
	return &Device{file: file, buffer: make([]byte, 64<<10)}, nil
}

// OpenProducer opens a topic for Write.
func OpenProducer(topic string) (*Device, error) {
	return open(topic, "all", os.O_WRONLY)
}

// OpenConsumer opens a topic for Read, from its oldest record. With follow, Read waits for new records.
// Without, it returns io.EOF after those that are there now.
func OpenConsumer(topic string, follow bool) (*Device, error) {
	if follow {
		return open(topic, "all", os.O_RDONLY)
	}
	d, err := open(topic, "all.now", os.O_RDONLY)
	if err == nil {
		d.ends = true
	}
	return d, err
}

// OpenMember joins a consumer group. A record counts as consumed at the next Read or Commit.
func OpenMember(topic, group string) (*Device, error) {
	return open(topic, "@"+group, os.O_RDONLY)
}

// OpenWorker joins the workers of a queue. Each job needs an Ack before the next Read.
func OpenWorker(topic, group string) (*Device, error) {
	d, err := open(topic, "+"+group, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	mode := rawWorkerMode{jobs: 1, flags: workerExplicit}
	if _, err := ioctl(d.file, "set the worker's mode of", iocSetWorker, bytesOf(&mode)); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// Close leaves the group or the queue. Others get the records that were not committed or acknowledged.
func (d *Device) Close() error {
	return d.file.Close()
}

// Write returns when the record is stored. The key chooses the partition.
// After ETIMEDOUT, EREMOTE, ENODEV or EIO the record may be stored nevertheless.
func (d *Device) Write(r Record) error {
	var headers []byte
	for _, h := range r.Headers {
		raw := rawHeader{keyLen: uint32(len(h.Name)), valueLen: int32(len(h.Value))}
		if h.Value == nil {
			raw.valueLen = -1
		}
		headers = append(append(append(headers, bytesOf(&raw)...), h.Name...), h.Value...)
	}
	raw := rawRecord{
		flags:        flagByKey,
		partition:    -1,
		timestamp:    -1,
		headersCount: uint32(len(r.Headers)),
		keyLen:       uint32(len(r.Key)),
		valueLen:     uint32(len(r.Value)),
		headersLen:   uint32(len(headers)),
	}
	if r.Key == nil {
		raw.flags |= flagNullKey
	}
	if r.Value == nil {
		raw.flags |= flagNullValue
	}
	raw.size = uint32(unsafe.Sizeof(raw)) + raw.keyLen + raw.valueLen + raw.headersLen

	// One write is one record.
	data := d.buffer[:0]
	for _, part := range [][]byte{bytesOf(&raw), r.Key, r.Value, headers} {
		data = append(data, part...)
	}
	_, err := d.file.Write(data)
	return err
}

// Read returns the next record or job, of whatever size.
func (d *Device) Read() (Record, error) {
	for {
		n, err := d.file.Read(d.buffer)
		switch {
		case err == nil:
			return decode(append([]byte(nil), d.buffer[:n]...)), nil
		case errors.Is(err, syscall.EMSGSIZE):
			// The record stays until the buffer is large enough.
			d.buffer = make([]byte, 2*len(d.buffer))
		case err == io.EOF && !d.ends:
			return Record{}, fmt.Errorf("read %s: the broker has stopped, or the topic was deleted", d.file.Name())
		default:
			return Record{}, err
		}
	}
}

func decode(data []byte) Record {
	take := func(n uint32, null bool) []byte {
		if null {
			return nil
		}
		part := data[:n:n]
		data = data[n:]
		return part
	}
	var raw rawRecord
	data = data[copy(bytesOf(&raw), data):]
	r := Record{Partition: raw.partition, Offset: raw.offset, Timestamp: raw.timestamp, Attempt: int(raw.flags >> attemptShift)}
	r.Key = take(raw.keyLen, raw.flags&flagNullKey != 0)
	r.Value = take(raw.valueLen, raw.flags&flagNullValue != 0)
	for i := uint32(0); i < raw.headersCount; i++ {
		var h rawHeader
		data = data[copy(bytesOf(&h), data):]
		name := string(take(h.keyLen, false))
		r.Headers = append(r.Headers, Header{name, take(uint32(h.valueLen), h.valueLen < 0)})
	}
	return r
}

// Commit counts what a member has read, and waits until the group's offsets are on disk.
func (d *Device) Commit() error {
	return d.file.Sync()
}

// Ack ends a worker's attempt at a job. The error is syscall.ESTALE if the worker has lost the job.
func (d *Device) Ack(job Record, outcome Outcome) error {
	ack := rawAck{offset: job.Offset, partition: job.Partition, outcome: outcome}
	_, err := ioctl(d.file, "acknowledge a job of", iocAck, bytesOf(&ack))
	return err
}

// A Transaction makes the records of several producers readable together, or never.
type Transaction struct{ file *os.File }

// Begin begins a transaction. These producers then write only within it, or within a later one.
func Begin(first *Device, others ...*Device) (*Transaction, error) {
	fd, err := ioctl(first.file, "begin a transaction on", iocTxnBegin, bytesOf(&rawTxn{}))
	if err != nil {
		return nil, err
	}
	t := &Transaction{os.NewFile(fd, "the transaction")}
	number := int32(fd)
	for _, d := range others {
		if _, err := ioctl(d.file, "join a transaction with", iocTxnJoin, bytesOf(&number)); err != nil {
			t.Close()
			return nil, err
		}
	}
	return t, nil
}

// Commit returns when the transaction is committed.
// After ETIMEDOUT or ENODEV it may be committed nevertheless.
func (t *Transaction) Commit() error {
	_, err := ioctl(t.file, "commit", iocTxnCommit, nil)
	return err
}

// Close aborts the transaction, unless it was committed.
func (t *Transaction) Close() error {
	return t.file.Close()
}
