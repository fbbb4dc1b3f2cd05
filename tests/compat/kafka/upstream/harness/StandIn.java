// SPDX-License-Identifier: GPL-2.0-only
import static net.bytebuddy.matcher.ElementMatchers.*;

import java.lang.reflect.*;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.dynamic.scaffold.subclass.ConstructorStrategy;
import net.bytebuddy.implementation.*;
import org.objenesis.ObjenesisHelper;

/**
 * A stand-in has the type of one of Kafka's classes, but runs none of its code. It passes each call
 * to the public method of another object that has the same name and number of parameters. If there
 * is none, the test needs the internals of Kafka's broker, and fails.
 */
public record StandIn(Class<?> type, Object target) implements InvocationHandler {
    public interface Handled {
        InvocationHandler getStandIn();

        void setStandIn(InvocationHandler handler);
    }

    private static final ClassValue<Class<?>> SUBCLASSES = new ClassValue<>() {
        protected Class<?> computeValue(Class<?> type) {
            return new ByteBuddy().subclass(type, ConstructorStrategy.Default.NO_CONSTRUCTORS)
                .defineField("standIn", InvocationHandler.class)
                .method(not(isDeclaredBy(Object.class)))
                .intercept(InvocationHandlerAdapter.toField("standIn"))
                .implement(Handled.class).intercept(FieldAccessor.ofField("standIn"))
                .make().load(StandIn.class.getClassLoader()).getLoaded();
        }
    };

    static synchronized <T> T of(Class<T> type, Object target) {
        var made = (Handled) ObjenesisHelper.newInstance(SUBCLASSES.get(type));
        made.setStandIn(new StandIn(type, target));
        return type.cast(made);
    }

    static Object targetOf(Object standIn) {
        return ((StandIn) ((Handled) standIn).getStandIn()).target;
    }

    /** This is an Error, because Kafka's tests try again after an Exception. */
    static Error internals(String what) {
        return new Error("it needs " + what);
    }

    public Object invoke(Object self, Method called, Object[] arguments) throws Throwable {
        for (Method method : target.getClass().getMethods()) {
            if (method.getName().equals(called.getName())
                    && method.getParameterCount() == called.getParameterCount()) {
                method.setAccessible(true);
                try {
                    return method.invoke(target, arguments);
                } catch (InvocationTargetException failure) {
                    throw failure.getCause();
                }
            }
        }
        throw internals(type.getSimpleName() + "." + called.getName());
    }
}
