/* The erl_interface version of `serve` in isthmus_bench.erl. Terms are decoded to C values and encoded again. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <ei.h>

#define TRY(e) do { if ((e) < 0) return -1; } while (0)

static char *buffer_for(long size)
{
    static char *at;
    static long had;
    if (size > had && !(at = realloc(at, had = size * 2))) abort();
    return at;
}

static int recode(const char *in, int *i, ei_x_buff *out)
{
    int type, size, n, k;
    TRY(ei_get_type(in, i, &type, &size));
    switch (type) {
    case ERL_SMALL_INTEGER_EXT:
    case ERL_INTEGER_EXT: {
        long value;
        TRY(ei_decode_long(in, i, &value));
        return ei_x_encode_long(out, value);
    }
    case ERL_SMALL_BIG_EXT: {
        EI_LONGLONG value;
        if (ei_decode_longlong(in, i, &value) == 0) return ei_x_encode_longlong(out, value);
        erlang_big *big = ei_alloc_big(size);
        if (!big) return -1;
        n = ei_decode_big(in, i, big) < 0 ? -1 : ei_x_encode_big(out, big);
        ei_free_big(big);
        return n;
    }
    case ERL_FLOAT_EXT:
    case NEW_FLOAT_EXT: {
        double value;
        TRY(ei_decode_double(in, i, &value));
        return ei_x_encode_double(out, value);
    }
    case ERL_ATOM_EXT:
    case ERL_SMALL_ATOM_EXT:
    case ERL_ATOM_UTF8_EXT:
    case ERL_SMALL_ATOM_UTF8_EXT: {
        char atom[MAXATOMLEN_UTF8];
        TRY(ei_decode_atom_as(in, i, atom, sizeof atom, ERLANG_UTF8, NULL, NULL));
        return ei_x_encode_atom_as(out, atom, ERLANG_UTF8, ERLANG_UTF8);
    }
    case ERL_NEW_REFERENCE_EXT:
    case ERL_NEWER_REFERENCE_EXT: {
        erlang_ref value;
        TRY(ei_decode_ref(in, i, &value));
        return ei_x_encode_ref(out, &value);
    }
    case ERL_PID_EXT:
    case ERL_NEW_PID_EXT: {
        erlang_pid value;
        TRY(ei_decode_pid(in, i, &value));
        return ei_x_encode_pid(out, &value);
    }
    case ERL_SMALL_TUPLE_EXT:
    case ERL_LARGE_TUPLE_EXT:
        TRY(ei_decode_tuple_header(in, i, &n));
        TRY(ei_x_encode_tuple_header(out, n));
        for (k = 0; k < n; k++) TRY(recode(in, i, out));
        return 0;
    case ERL_NIL_EXT:
        TRY(ei_decode_list_header(in, i, &n));
        return ei_x_encode_empty_list(out);
    case ERL_LIST_EXT:
        TRY(ei_decode_list_header(in, i, &n));
        TRY(ei_x_encode_list_header(out, n));
        for (k = 0; k <= n; k++) TRY(recode(in, i, out)); /* the last element is the list's tail */
        return 0;
    case ERL_BINARY_EXT: {
        long length;
        char *bytes = buffer_for(size);
        TRY(ei_decode_binary(in, i, bytes, &length));
        return ei_x_encode_binary(out, bytes, (int)length);
    }
    case ERL_MAP_EXT:
        TRY(ei_decode_map_header(in, i, &n));
        TRY(ei_x_encode_map_header(out, n));
        for (k = 0; k < 2 * n; k++) TRY(recode(in, i, out));
        return 0;
    }
    return -1;
}

static int start(ei_x_buff *out, int arity, const char *tag)
{
    out->index = 0;
    TRY(ei_x_encode_version(out));
    TRY(ei_x_encode_tuple_header(out, arity));
    return ei_x_encode_atom(out, tag);
}

static int serve(int fd, const char *in, ei_x_buff *out)
{
    static long count;
    char tag[MAXATOMLEN_UTF8];
    erlang_pid from;
    int i = 0, version, arity;
    long n, k, length;

    TRY(ei_decode_version(in, &i, &version));
    TRY(ei_decode_tuple_header(in, &i, &arity));
    TRY(ei_decode_atom(in, &i, tag));
    if (!strcmp(tag, "message")) {
        TRY(ei_decode_long(in, &i, &n));
        TRY(ei_decode_binary(in, &i, buffer_for(1 << 16), &length));
        count++;
        return 0;
    }
    TRY(ei_decode_pid(in, &i, &from));
    if (!strcmp(tag, "blast")) {
        char *bytes = buffer_for(1 << 16);
        TRY(ei_decode_long(in, &i, &n));
        TRY(ei_decode_binary(in, &i, bytes, &length));
        for (k = 1; k <= n; k++) {
            TRY(start(out, 3, "message"));
            TRY(ei_x_encode_long(out, k));
            TRY(ei_x_encode_binary(out, bytes, (int)length));
            TRY(ei_send(fd, &from, out->buff, out->index));
        }
        return 0;
    }
    TRY(start(out, 2, "answer"));
    if (!strcmp(tag, "count")) {
        TRY(ei_x_encode_long(out, count));
        count = 0;
    } else
        TRY(recode(in, &i, out));
    return ei_send(fd, &from, out->buff, out->index);
}

/* Usage: echo ALIVE NODE COOKIE. Accepts one connection, and exits when it closes. */
int main(int argc, char **argv)
{
    struct in_addr loopback = { htonl(INADDR_LOOPBACK) };
    ei_cnode node;
    ErlConnect peer;
    ei_x_buff in, out;
    int port = 0, fd, got;

    if (argc != 4) return 2;
    ei_init();
    if (ei_connect_xinit(&node, "127.0.0.1", argv[1], argv[2], &loopback, argv[3], 1) < 0) return 1;
    int listener = ei_xlisten(&node, &loopback, &port, 5);
    if (listener < 0 || ei_publish(&node, port) < 0) return 1;
    printf("= ready\n");
    fflush(stdout);
    if ((fd = ei_accept(&node, listener, &peer)) < 0) return 1;
    ei_x_new(&in);
    ei_x_new(&out);
    for (;;) {
        erlang_msg message;
        got = ei_xreceive_msg(fd, &message, &in);
        if (got == ERL_ERROR) return 0;
        if (got == ERL_MSG && message.msgtype == ERL_REG_SEND && serve(fd, in.buff, &out) < 0) return 1;
    }
}
