import com.ericsson.otp.erlang.*;
import java.util.ArrayList;
import java.util.List;

/**
 * A Java node. Its process "echo" answers a gen_server:call with the request, but for a few that it carries out:
 * {call, Name, Node, Request} calls another process, and those of `isthmus conform` for which JInterface has a function.
 * usage: JavaNode NAME COOKIE
 */
class JavaNode {
  static final OtpErlangAtom CALL = new OtpErlangAtom("$gen_call");
  static OtpNode node;

  public static void main(String[] args) throws Exception {
    node = new OtpNode(args[0], args[1]);
    OtpMbox echo = node.createMbox("echo");
    System.out.println("ready");
    serve(echo);
  }

  static void serve(OtpMbox self) {
    List<OtpErlangObject> exits = new ArrayList<>();
    while (true) {
      try {
        if (!(self.receive() instanceof OtpErlangTuple message) || !message.elementAt(0).equals(CALL)) continue;
        OtpErlangTuple from = (OtpErlangTuple) message.elementAt(1);
        OtpErlangObject request = message.elementAt(2);
        OtpErlangObject result = carryOut(self, request, exits);
        self.send((OtpErlangPid) from.elementAt(0), tuple(from.elementAt(1), result));
        if (isTuple(request, "stop")) {
          self.exit(((OtpErlangTuple) request).elementAt(1));
          return;
        }
      } catch (OtpErlangExit exit) {
        exits.add(exit.reason());
      } catch (OtpErlangDecodeException error) {
        error.printStackTrace();
      }
    }
  }

  static OtpErlangObject carryOut(OtpMbox self, OtpErlangObject request, List<OtpErlangObject> exits)
      throws OtpErlangExit, OtpErlangDecodeException {
    if (request.equals(new OtpErlangAtom("exits"))) return new OtpErlangList(exits.toArray(OtpErlangObject[]::new));
    if (request.equals(new OtpErlangAtom("spawn"))) {
      OtpMbox started = node.createMbox();
      new Thread(() -> serve(started)).start();
      return started.self();
    }
    if (request.equals(new OtpErlangAtom("self"))) return self.self();
    if (!(request instanceof OtpErlangTuple tuple)) return request;
    OtpErlangObject[] args = tuple.elements();
    if (isTuple(request, "call")) return call(args);
    if (isTuple(request, "link")) self.link((OtpErlangPid) args[1]);
    else if (isTuple(request, "unlink")) self.unlink((OtpErlangPid) args[1]);
    // it waits for the connection
    else if (isTuple(request, "send")) new Thread(() -> node.createMbox().send(text(args[1]), text(args[2]), args[3])).start();
    else if (!isTuple(request, "stop")) return request;
    return new OtpErlangAtom("ok");
  }

  static OtpErlangObject call(OtpErlangObject[] call) throws OtpErlangExit, OtpErlangDecodeException {
    OtpMbox caller = node.createMbox();
    OtpErlangTuple from = tuple(caller.self(), node.createRef());
    caller.send(text(call[1]), text(call[2]), tuple(CALL, from, call[3]));
    return ((OtpErlangTuple) caller.receive()).elementAt(1);
  }

  static String text(OtpErlangObject atom) {
    return ((OtpErlangAtom) atom).atomValue();
  }

  static boolean isTuple(OtpErlangObject term, String label) {
    return term instanceof OtpErlangTuple tuple && tuple.arity() > 1 && tuple.elementAt(0).equals(new OtpErlangAtom(label));
  }

  static OtpErlangTuple tuple(OtpErlangObject... elements) {
    return new OtpErlangTuple(elements);
  }
}
