// SPDX-License-Identifier: GPL-2.0-only

//! This program uses kbroker's devices with the standard library alone. `cargo build` compiles it.

pub mod device;

use device::{Device, Outcome, Record, Transaction};
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::ExitCode;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const USAGE: &str = "\
usage: example produce TOPIC KEY [NAME=VALUE]...  store standard input as one record with these headers
       example consume TOPIC                     print the records that are there
       example group TOPIC GROUP COUNT           print the group's next COUNT records
       example transaction TOPIC TOPIC KEY       store standard input in both topics, or in neither
       example work TOPIC GROUP DIRECTORY        save the value of each job in the file that its key names";

fn record_from_input(key: &str) -> Result<Record> {
    let mut value = Vec::new();
    io::stdin().read_to_end(&mut value)?;
    Ok(Record {
        key: Some(key.into()),
        value: Some(value),
        ..Record::default()
    })
}

fn produce(topic: &str, key: &str, headers: &[&str]) -> Result<()> {
    let mut record = record_from_input(key)?;
    for text in headers {
        let (name, value) = text
            .split_once('=')
            .ok_or_else(|| format!("the header {text:?} is not NAME=VALUE"))?;
        record.headers.push((name.into(), Some(value.into())));
    }
    Ok(Device::producer(topic)?.write(&record)?)
}

/// Prints a record's partition, offset, key, headers and value.
fn show(record: &Record) -> io::Result<()> {
    let mut out = io::stdout().lock();
    write!(out, "{} {} ", record.partition, record.offset)?;
    out.write_all(record.key.as_deref().unwrap_or_default())?;
    out.write_all(b" ")?;
    for (i, (name, value)) in record.headers.iter().enumerate() {
        let comma: &[u8] = if i > 0 { b"," } else { b"" };
        out.write_all(&[comma, name, b"=", value.as_deref().unwrap_or_default()].concat())?;
    }
    out.write_all(b" ")?;
    out.write_all(record.value.as_deref().unwrap_or_default())?;
    out.write_all(b"\n")?;
    out.flush()
}

fn consume(topic: &str) -> Result<()> {
    let mut consumer = Device::consumer(topic, false)?;
    while let Some(record) = consumer.read()? {
        show(&record)?;
    }
    Ok(())
}

fn group(topic: &str, name: &str, count: &str) -> Result<()> {
    let count: u64 = count
        .parse()
        .map_err(|_| format!("the count {count:?} is not a number"))?;
    let mut member = Device::member(topic, name)?;
    for _ in 0..count {
        if let Some(record) = member.read()? {
            // After a failure here, the group gets the record again.
            show(&record)?;
        }
    }
    Ok(member.commit()?)
}

fn transaction(first_topic: &str, second_topic: &str, key: &str) -> Result<()> {
    let record = record_from_input(key)?;
    let mut first = Device::producer(first_topic)?;
    let mut second = Device::producer(second_topic)?;

    let transaction = Transaction::begin(&first, &[&second])?;
    first.write(&record)?;
    second.write(&record)?;
    Ok(transaction.commit()?)
}

fn save(path: &Path, data: &[u8]) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(data)?;
    file.sync_all()?;
    // The name of a new file survives a power cut only once its directory is synced.
    File::open(path.with_file_name("."))?.sync_all()
}

/// Rejects a job that can never succeed, and retries one that may succeed later.
fn attempt(job: &Record, directory: &str) -> (Outcome, String) {
    let name = job.key.as_deref().unwrap_or_default();
    if name.is_empty() || name[0] == b'.' || name.contains(&b'/') || name.contains(&0) {
        return (Outcome::Reject, "rejected: the key is not a plain file name".into());
    }
    let path = Path::new(directory).join(OsStr::from_bytes(name));
    match save(&path, job.value.as_deref().unwrap_or_default()) {
        Ok(()) => (Outcome::Accept, "accepted".into()),
        Err(error) => (Outcome::Retry, format!("failed: {}: {error}", path.display())),
    }
}

fn work(topic: &str, group: &str, directory: &str) -> Result<()> {
    let mut worker = Device::worker(topic, group)?;
    while let Some(job) = worker.read()? {
        let (outcome, mut report) = attempt(&job, directory);
        if !worker.ack(&job, outcome)? {
            report = "lost: the job is delivered again".into();
        }
        let place = format!("{}/{}", job.partition, job.offset);
        writeln!(io::stdout(), "job {place}, attempt {}: {report}", job.attempt)?;
    }
    Ok(())
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let result = match arguments[..] {
        ["produce", topic, key, ref headers @ ..] => produce(topic, key, headers),
        ["consume", topic] => consume(topic),
        ["group", topic, name, count] => group(topic, name, count),
        ["transaction", first, second, key] => transaction(first, second, key),
        ["work", topic, group, directory] => work(topic, group, directory),
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    if let Err(error) = result {
        eprintln!("example: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
