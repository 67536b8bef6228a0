// Says what to do about a broadcast whose payload has the shape of a request or of one of OTP's messages.

/** The other operations would let a broadcast stop a subscriber, replace its state or make it run code. */
const LISTABLE = ["call", "cast", "reply"];
/** A call or a cast can crash every server that subscribes. */
const LISTABLE_FOR_UNTRUSTED = ["reply"];

export const WRAP_PAYLOAD = "Wrap it, as in {:event, payload}.";

/** Whether we advise listing a payload's operation in its entry, instead of wrapping the payload. */
export function advisesListing(operation: string, isUntrusted: boolean): boolean {
  return (isUntrusted ? LISTABLE_FOR_UNTRUSTED : LISTABLE).includes(operation);
}
