/** The risk of `gossip` without restrictions. Files and programs put different subjects before it. */
export const OPEN_GOSSIP =
  "has neither secret nor allowed_nodes, so anyone on the network can make this node dial them, and then test guesses of its cookie. Set one of the two, or use authenticated-gossip.";
