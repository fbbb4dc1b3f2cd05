// SPDX-License-Identifier: GPL-2.0-only
// Tools: run Kafka's command line tools one after the other, since each start of Java is slow in a virtual
// machine. A line of standard input has a class and its arguments, with tabs between them. Its output ends
// with a line "END".
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import org.apache.kafka.common.utils.internals.Exit;

public class Tools {
    static class Ended extends Error {
    }

    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        Exit.setExitProcedure((status, message) -> {
            throw new Ended();
        });
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split("\t");
            try {
                Class.forName(words[0]).getMethod("main", String[].class)
                    .invoke(null, (Object) Arrays.copyOfRange(words, 1, words.length));
            } catch (InvocationTargetException error) {
                if (!(error.getCause() instanceof Ended))
                    error.getCause().printStackTrace();
            }
            System.out.println("\nEND");
        }
    }
}
