// SPDX-License-Identifier: GPL-2.0-only
import static org.junit.platform.engine.discovery.DiscoverySelectors.*;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.common.utils.Utils;
import org.junit.platform.engine.*;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.*;

/**
 * Runner list CLASS...: prints the name and JUnit's id of each test method.
 * Runner run JOBS: reads such lines, runs the methods, and prints a line of JSON for each. It has
 * the result of each test, of which a method with parameters has several.
 */
public class Runner {
    private static final PrintStream OUT = System.out;
    private static final ObjectMapper JSON = new ObjectMapper();

    private static LauncherDiscoveryRequest request(DiscoverySelector selector) {
        return LauncherDiscoveryRequestBuilder.request().selectors(selector)
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .configurationParameter("junit.jupiter.execution.timeout.default", "5 m").build();
    }

    private static void list(String type) {
        TestPlan plan = LauncherFactory.create().discover(request(selectClass(type)));
        String name = type.replaceAll(".*\\.|\\$.*", "");
        for (TestIdentifier root : plan.getRoots()) {
            for (TestIdentifier test : plan.getDescendants(root)) {
                if (test.getSource().orElse(null) instanceof MethodSource method)
                    OUT.println(name + "." + method.getMethodName() + "\t" + test.getUniqueId());
            }
        }
    }

    private static void run(String name, String id) {
        var tests = new TreeMap<String, String>();
        long begin = System.nanoTime();
        LauncherFactory.create().execute(request(selectUniqueId(id)), new TestExecutionListener() {
            public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                String last = test.getUniqueIdObject().getLastSegment().getValue();
                String variant = last.startsWith("#") ? "/" + last.substring(1) : "";
                if (result.getStatus() == TestExecutionResult.Status.FAILED)
                    tests.put(name + variant, Utils.stackTrace(result.getThrowable().get()));
                else if (test.isTest() && result.getThrowable().isEmpty())
                    tests.put(name + variant, "");
            }
        });
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begin);
        Object line = JSON.valueToTree(Map.of("method", name, "seconds", seconds, "tests", tests));
        OUT.println(line);
    }

    public static void main(String[] arguments) throws InterruptedException {
        System.setOut(System.err);
        if (arguments[0].equals("list")) {
            Arrays.stream(arguments).skip(1).forEach(Runner::list);
            return;
        }
        ExecutorService jobs = Executors.newFixedThreadPool(Integer.parseInt(arguments[1]));
        new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split("\t"))
            .forEach(words -> jobs.execute(() -> run(words[0], words[1])));
        jobs.shutdown();
        jobs.awaitTermination(1, TimeUnit.DAYS);
        // Failed tests leave threads behind.
        Runtime.getRuntime().halt(0);
    }
}
