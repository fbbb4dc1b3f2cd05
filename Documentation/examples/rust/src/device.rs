// SPDX-License-Identifier: GPL-2.0-only

//! This module speaks the record format of kbroker's devices. The structs and numbers are those of
//! `<linux/kbroker.h>`, and `Documentation/ABI/testing/dev-kbroker` has the rules.

use std::fs::{File, OpenOptions};
use std::io::{Error, ErrorKind, Read, Result, Write};
use std::os::raw::{c_int, c_ulong};
use std::os::unix::io::{AsRawFd, FromRawFd};

/// `None` is a null key or value. `Device::write` uses only `key`, `value` and `headers`.
#[derive(Clone, Debug, Default)]
pub struct Record {
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    pub partition: i32,
    pub offset: i64,
    /// The time is in milliseconds since 1970.
    pub timestamp: i64,
    /// The first delivery of a job is attempt 1.
    pub attempt: u32,
}

/// An outcome says what becomes of a job.
#[derive(Clone, Copy, Debug)]
pub enum Outcome {
    /// The job is done.
    Accept = 1,
    /// The job comes again, until its attempts are used up.
    Retry = 2,
    /// The job becomes a dead letter at once.
    Reject = 3,
}

const FORMAT_RECORD: u32 = 1;
const WORKER_EXPLICIT: u32 = 1;

const FLAG_NULL_KEY: u32 = 1 << 0;
const FLAG_NULL_VALUE: u32 = 1 << 1;
const FLAG_BY_KEY: u32 = 1 << 2;
const ATTEMPT_SHIFT: u32 = 16;

const IOC_SET_FORMAT: c_ulong = 1;
const IOC_TXN_BEGIN: c_ulong = 14;
const IOC_TXN_JOIN: c_ulong = 15;
const IOC_TXN_COMMIT: c_ulong = 16;
const IOC_SET_WORKER: c_ulong = 19;
const IOC_ACK: c_ulong = 20;

// MIPS and SPARC have other numbers for these errors.
const EMSGSIZE: i32 = 90;
const ESTALE: i32 = 116;

#[repr(C)]
#[derive(Default)]
struct RawRecord {
    size: u32,
    flags: u32,
    partition: i32,
    headers_count: u32,
    offset: i64,
    timestamp: i64,
    key_len: u32,
    value_len: u32,
    headers_len: u32,
    leader_epoch: i32,
}

#[repr(C)]
#[derive(Default)]
struct RawHeader {
    key_len: u32,
    value_len: i32,
}

#[repr(C)]
#[derive(Default)]
struct RawTxn {
    timeout_ms: u32,
    flags: u32,
}

#[repr(C)]
struct RawWorkerMode {
    jobs: u32,
    flags: u32,
}

#[repr(C)]
struct RawAck {
    offset: i64,
    partition: i32,
    outcome: u32,
    delay_ms: u32,
    flags: u32,
}

/// The devices take these structs as they are in memory.
///
/// # Safety
///
/// The type must consist of integers, without padding.
unsafe trait Plain: Default {
    fn bytes(&mut self) -> &mut [u8] {
        // SAFETY: All bytes are initialised, and any bytes are a valid value.
        unsafe { std::slice::from_raw_parts_mut((self as *mut Self).cast(), size_of::<Self>()) }
    }

    fn take(data: &mut &[u8]) -> Result<Self> {
        let mut value = Self::default();
        data.read_exact(value.bytes())?;
        Ok(value)
    }
}

unsafe impl Plain for RawRecord {}
unsafe impl Plain for RawHeader {}

/// Calls `_IOW(0xB6, number, T)`, or `_IO(0xB6, number)` if the argument is `()`.
fn ioctl<T>(file: &File, number: c_ulong, argument: &T) -> Result<c_int> {
    unsafe extern "C" {
        fn ioctl(fd: c_int, request: c_ulong, ...) -> c_int;
    }
    let (none, write) = if cfg!(any(target_arch = "powerpc", target_arch = "powerpc64")) {
        (1 << 29, 4 << 29)
    } else {
        (0, 1 << 30)
    };
    let (direction, pointer) = match size_of::<T>() {
        0 => (none, std::ptr::null()),
        _ => (write, argument as *const T),
    };
    let request = direction | (size_of::<T>() as c_ulong) << 16 | 0xB6 << 8 | number;
    // SAFETY: The kernel only reads the argument, whose size is part of the request.
    restart(|| match unsafe { ioctl(file.as_raw_fd(), request, pointer) } {
        -1 => Err(Error::last_os_error()),
        result => Ok(result),
    })
}

/// Repeats a call that a signal has interrupted.
fn restart<T>(mut call: impl FnMut() -> Result<T>) -> Result<T> {
    loop {
        match call() {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            result => return result,
        }
    }
}

fn failed(what: &str, name: &str, error: Error) -> Error {
    Error::new(error.kind(), format!("{what} {name}: {error}"))
}

fn encode(record: &Record) -> Vec<u8> {
    let key = record.key.as_deref().unwrap_or_default();
    let value = record.value.as_deref().unwrap_or_default();
    let mut headers = Vec::new();
    for (name, value) in &record.headers {
        let mut raw = RawHeader {
            key_len: name.len() as u32,
            value_len: value.as_ref().map_or(-1, |value| value.len() as i32),
        };
        headers.extend_from_slice(raw.bytes());
        headers.extend_from_slice(name);
        headers.extend_from_slice(value.as_deref().unwrap_or_default());
    }
    let mut raw = RawRecord {
        size: (size_of::<RawRecord>() + key.len() + value.len() + headers.len()) as u32,
        flags: FLAG_BY_KEY,
        partition: -1,
        timestamp: -1,
        headers_count: record.headers.len() as u32,
        key_len: key.len() as u32,
        value_len: value.len() as u32,
        headers_len: headers.len() as u32,
        ..RawRecord::default()
    };
    if record.key.is_none() {
        raw.flags |= FLAG_NULL_KEY;
    }
    if record.value.is_none() {
        raw.flags |= FLAG_NULL_VALUE;
    }
    [raw.bytes(), key, value, &headers].concat()
}

fn decode(mut data: &[u8]) -> Result<Record> {
    fn field(data: &mut &[u8], len: u32, null: bool) -> Result<Option<Vec<u8>>> {
        if null {
            return Ok(None);
        }
        let mut bytes = vec![0; len as usize];
        data.read_exact(&mut bytes)?;
        Ok(Some(bytes))
    }
    let raw = RawRecord::take(&mut data)?;
    let key = field(&mut data, raw.key_len, raw.flags & FLAG_NULL_KEY != 0)?;
    let value = field(&mut data, raw.value_len, raw.flags & FLAG_NULL_VALUE != 0)?;
    let mut headers = Vec::new();
    for _ in 0..raw.headers_count {
        let header = RawHeader::take(&mut data)?;
        let name = field(&mut data, header.key_len, false)?.unwrap_or_default();
        let value = field(&mut data, header.value_len as u32, header.value_len < 0)?;
        headers.push((name, value));
    }
    Ok(Record {
        key,
        value,
        headers,
        partition: raw.partition,
        offset: raw.offset,
        timestamp: raw.timestamp,
        attempt: raw.flags >> ATTEMPT_SHIFT,
    })
}

/// A device is an open node of a topic. When a member or a worker is dropped, others get the records that it has
/// not committed or acknowledged.
pub struct Device {
    file: File,
    path: String,
    buffer: Vec<u8>,
    ends: bool,
}

impl Device {
    fn open(topic: &str, node: &str, write: bool) -> Result<Device> {
        let path = format!("/dev/kbroker/{topic}/{node}");
        let file = OpenOptions::new().read(!write).write(write).open(&path);
        let file = file.map_err(|error| failed("open", &path, error))?;
        let device = Device {
            file,
            path,
            buffer: vec![0; 64 << 10],
            ends: node == "all.now",
        };
        device.ioctl("set the format of", IOC_SET_FORMAT, &FORMAT_RECORD)?;
        Ok(device)
    }

    fn ioctl<T>(&self, what: &str, number: c_ulong, argument: &T) -> Result<c_int> {
        ioctl(&self.file, number, argument).map_err(|error| failed(what, &self.path, error))
    }

    /// Opens a topic for `write`.
    pub fn producer(topic: &str) -> Result<Device> {
        Device::open(topic, "all", true)
    }

    /// Opens a topic for `read`, from its oldest record. With `follow`, `read` waits for new records. Without, it
    /// returns `None` after those that are there now.
    pub fn consumer(topic: &str, follow: bool) -> Result<Device> {
        Device::open(topic, if follow { "all" } else { "all.now" }, false)
    }

    /// Joins a consumer group. A record counts as consumed at the next `read` or `commit`.
    pub fn member(topic: &str, group: &str) -> Result<Device> {
        Device::open(topic, &format!("@{group}"), false)
    }

    /// Joins the workers of a queue. Each job needs an `ack` before the next `read`.
    pub fn worker(topic: &str, group: &str) -> Result<Device> {
        let device = Device::open(topic, &format!("+{group}"), false)?;
        let mode = RawWorkerMode {
            jobs: 1,
            flags: WORKER_EXPLICIT,
        };
        device.ioctl("set the worker's mode of", IOC_SET_WORKER, &mode)?;
        Ok(device)
    }

    /// Returns when the record is stored. The key chooses the partition.
    /// After ETIMEDOUT, EREMOTE, ENODEV or EIO the record may be stored nevertheless.
    pub fn write(&mut self, record: &Record) -> Result<()> {
        // One write is one record, and the device takes it whole or not at all.
        let result = self.file.write_all(&encode(record));
        result.map_err(|error| failed("write", &self.path, error))
    }

    /// Returns the next record or job, of whatever size.
    pub fn read(&mut self) -> Result<Option<Record>> {
        let error = loop {
            match restart(|| self.file.read(&mut self.buffer)) {
                Ok(0) if self.ends => return Ok(None),
                Ok(0) => {
                    break Error::new(
                        ErrorKind::UnexpectedEof,
                        "the broker has stopped, or the topic was deleted",
                    )
                }
                Ok(size) => return decode(&self.buffer[..size]).map(Some),
                // The record stays until the buffer is large enough.
                Err(error) if error.raw_os_error() == Some(EMSGSIZE) => self.buffer.resize(2 * self.buffer.len(), 0),
                Err(error) => break error,
            }
        };
        Err(failed("read", &self.path, error))
    }

    /// Counts what a member has read, and waits until the group's offsets are on disk.
    pub fn commit(&self) -> Result<()> {
        let result = self.file.sync_all();
        result.map_err(|error| failed("commit", &self.path, error))
    }

    /// Ends a worker's attempt at a job. Returns false if the worker has lost the job.
    pub fn ack(&self, job: &Record, outcome: Outcome) -> Result<bool> {
        let ack = RawAck {
            offset: job.offset,
            partition: job.partition,
            outcome: outcome as u32,
            delay_ms: 0,
            flags: 0,
        };
        match ioctl(&self.file, IOC_ACK, &ack) {
            Ok(_) => Ok(true),
            Err(error) if error.raw_os_error() == Some(ESTALE) => Ok(false),
            Err(error) => Err(failed("acknowledge a job of", &self.path, error)),
        }
    }
}

/// A transaction makes the records of several producers readable together, or never. It is aborted if it is dropped
/// without a commit.
pub struct Transaction(File);

impl Transaction {
    /// Begins a transaction. These producers then write only within it, or within a later one.
    pub fn begin(first: &Device, others: &[&Device]) -> Result<Transaction> {
        let fd = first.ioctl("begin a transaction on", IOC_TXN_BEGIN, &RawTxn::default())?;
        // SAFETY: The descriptor is new, and has no other owner.
        let transaction = Transaction(unsafe { File::from_raw_fd(fd) });
        for device in others {
            device.ioctl("join a transaction with", IOC_TXN_JOIN, &fd)?;
        }
        Ok(transaction)
    }

    /// Returns when the transaction is committed.
    /// After ETIMEDOUT or ENODEV it may be committed nevertheless.
    pub fn commit(self) -> Result<()> {
        ioctl(&self.0, IOC_TXN_COMMIT, &()).map_err(|error| failed("commit", "the transaction", error))?;
        Ok(())
    }
}
