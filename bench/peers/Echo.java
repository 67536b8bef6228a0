import com.ericsson.otp.erlang.*;

/** The JInterface version of `serve` in isthmus_bench.erl. Arguments: NAME COOKIE. */
public final class Echo {
    public static void main(String[] args) throws Exception {
        OtpMbox bench = new OtpNode(args[0], args[1]).createMbox("bench");
        System.out.println("= ready");
        long count = 0;
        while (true) {
            OtpErlangTuple message = (OtpErlangTuple) bench.receive();
            String tag = ((OtpErlangAtom) message.elementAt(0)).atomValue();
            if (tag.equals("message")) {
                count++;
                continue;
            }
            OtpErlangPid from = (OtpErlangPid) message.elementAt(1);
            if (tag.equals("blast")) {
                long number = ((OtpErlangLong) message.elementAt(2)).longValue();
                for (long i = 1; i <= number; i++)
                    bench.send(from, tuple(new OtpErlangAtom("message"), new OtpErlangLong(i), message.elementAt(3)));
                continue;
            }
            bench.send(from, tuple(new OtpErlangAtom("answer"), tag.equals("count") ? new OtpErlangLong(count) : message.elementAt(2)));
            if (tag.equals("count")) count = 0;
        }
    }

    private static OtpErlangTuple tuple(OtpErlangObject... elements) {
        return new OtpErlangTuple(elements);
    }
}
