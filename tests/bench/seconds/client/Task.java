// SPDX-License-Identifier: GPL-2.0-only
import java.util.function.Consumer;

/** A thread that starts at once, and reports its failure. */
final class Task {
    interface Work {
        void run() throws Exception;
    }

    private final Thread thread;

    Task(Work work, Consumer<Exception> failed) {
        thread = new Thread(() -> {
            try {
                work.run();
            } catch (Exception e) {
                failed.accept(e);
            }
        });
        thread.start();
    }

    boolean isDone() {
        return !thread.isAlive();
    }

    void join() throws InterruptedException {
        thread.join();
    }

    /** Interrupts it, and waits for its end. */
    void end() throws InterruptedException {
        thread.interrupt();
        join();
    }
}
