// A C node. Its process `echo` answers a gen_server:call with the request, but for three: `self` returns its pid,
// {call, Name, Node, Request} calls a process of the node that asks, and {send, Name, Node, Message} connects to a node for one
// message. Calls to other names get no answer.
// usage: c-node NAME HOST COOKIE, with ERL_EPMD_PORT in the environment

#include <arpa/inet.h>
#include <ei.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MOST = 16 };

static ei_cnode node;
static ei_x_buff in, out;

// Reads {'$gen_call', {From, Tag}, Request} up to the tag. Returns its position, or -1 for other messages.
static int call_tag(erlang_pid *from) {
  int at = 0, version, arity;
  char label[MAXATOMLEN_UTF8];
  if (ei_decode_version(in.buff, &at, &version) < 0 || ei_decode_tuple_header(in.buff, &at, &arity) < 0 ||
      arity != 3 || ei_decode_atom(in.buff, &at, label) < 0 || strcmp(label, "$gen_call") != 0 ||
      ei_decode_tuple_header(in.buff, &at, &arity) < 0 || ei_decode_pid(in.buff, &at, from) < 0)
    return -1;
  return at;
}

// Calls a process by name on the connection `fd`. Returns the position of its answer in `in`.
static int call(int fd, const char *name, const char *request, int length) {
  int at = 0, version, arity;
  erlang_msg message;
  erlang_ref tag;
  ei_make_ref(&node, &tag);
  out.index = 0;
  ei_x_encode_version(&out);
  ei_x_encode_tuple_header(&out, 3);
  ei_x_encode_atom(&out, "$gen_call");
  ei_x_encode_tuple_header(&out, 2);
  ei_x_encode_pid(&out, ei_self(&node));
  ei_x_encode_ref(&out, &tag);
  ei_x_append_buf(&out, request, length);
  ei_reg_send(&node, fd, (char *)name, out.buff, out.index);
  while (ei_xreceive_msg(fd, &message, &in) != ERL_MSG || message.msgtype != ERL_SEND);
  ei_decode_version(in.buff, &at, &version);
  ei_decode_tuple_header(in.buff, &at, &arity);
  ei_skip_term(in.buff, &at);
  return at;
}

// A thread, because it waits for the connection. `request` has Name, Node and Message.
static void *send_once(void *request) {
  char name[MAXATOMLEN_UTF8], peer[MAXATOMLEN_UTF8];
  int at = 0, end, fd;
  ei_x_buff message;
  ei_decode_atom(request, &at, name);
  ei_decode_atom(request, &at, peer);
  end = at;
  ei_skip_term(request, &end);
  ei_x_new_with_version(&message);
  ei_x_append_buf(&message, (char *)request + at, end - at);
  if ((fd = ei_connect_tmo(&node, peer, 60000)) >= 0) {
    ei_reg_send(&node, fd, name, message.buff, message.index);
    close(fd);
  }
  ei_x_free(&message);
  free(request);
  return NULL;
}

static void answer(int fd) {
  erlang_pid from;
  char label[MAXATOMLEN_UTF8] = "", name[MAXATOMLEN_UTF8], tag[1024];
  int start = call_tag(&from), at = start, request, arity, length;
  if (start < 0 || ei_skip_term(in.buff, &at) < 0 || at - start > (int)sizeof tag) return;
  memcpy(tag, in.buff + start, length = at - start);
  request = at;
  if (ei_decode_tuple_header(in.buff, &at, &arity) == 0 && arity == 4 && ei_decode_atom(in.buff, &at, label) == 0 &&
      strcmp(label, "call") == 0 && ei_decode_atom(in.buff, &at, name) == 0 && ei_skip_term(in.buff, &at) == 0) {
    int end = at;
    ei_skip_term(in.buff, &end);
    request = call(fd, name, in.buff + at, end - at);
  } else if (strcmp(label, "send") == 0) {
    pthread_t thread;
    pthread_create(&thread, NULL, send_once, memcpy(malloc(in.index - at), in.buff + at, in.index - at));
    pthread_detach(thread);
  } else {
    at = request;
    ei_decode_atom(in.buff, &at, label);
  }
  at = request;
  if (ei_skip_term(in.buff, &at) < 0 || at > in.index) return;
  out.index = 0;
  ei_x_encode_version(&out);
  ei_x_encode_tuple_header(&out, 2);
  ei_x_append_buf(&out, tag, length);
  if (strcmp(label, "self") == 0) ei_x_encode_pid(&out, ei_self(&node));
  else if (strcmp(label, "send") == 0) ei_x_encode_atom(&out, "ok");
  else ei_x_append_buf(&out, in.buff + request, at - request);
  ei_send(fd, &from, out.buff, out.index);
}

static int is_for_echo(erlang_msg *message) {
  if (message->msgtype == ERL_SEND) return ei_cmp_pids(&message->to, ei_self(&node)) == 0;
  return message->msgtype == ERL_REG_SEND && strcmp(message->toname, "echo") == 0;
}

int main(int argc, char **argv) {
  char full[MAXNODELEN + 1];
  struct in_addr loopback = {htonl(INADDR_LOOPBACK)};
  struct pollfd open[1 + MOST];
  int count = 1, port = 0;
  if (argc != 4) return 2;
  snprintf(full, sizeof full, "%s@%s", argv[1], argv[2]);
  signal(SIGPIPE, SIG_IGN);
  ei_init();
  if (ei_connect_xinit(&node, argv[2], argv[1], full, &loopback, argv[3], (short)getpid()) < 0) return 1;
  open[0] = (struct pollfd){.fd = ei_xlisten(&node, &loopback, &port, 5), .events = POLLIN};
  if (open[0].fd < 0 || ei_publish(&node, port) < 0) return 1;
  ei_x_new(&in);
  ei_x_new(&out);
  puts("ready");
  fflush(stdout);
  while (poll(open, count, -1) > 0) {
    for (int i = count - 1; i > 0; i--) {
      erlang_msg message;
      if (open[i].revents == 0) continue;
      int got = ei_xreceive_msg(open[i].fd, &message, &in);
      if (got == ERL_ERROR) {
        close(open[i].fd);
        open[i] = open[--count];
      } else if (got == ERL_MSG && is_for_echo(&message)) {
        answer(open[i].fd);
      }
    }
    if (open[0].revents != 0 && count <= MOST) {
      ErlConnect peer;
      int fd = ei_accept_tmo(&node, open[0].fd, &peer, 5000);
      if (fd >= 0) open[count++] = (struct pollfd){.fd = fd, .events = POLLIN};
    }
  }
  return 1;
}
