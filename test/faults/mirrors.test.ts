// Two real clusters which see each other's nodes as mirrors, under load in both directions while something
// breaks: monitors of nodes and processes report every loss, and no message is duplicated, reordered or
// missing.
import { describeFaults } from "./describe-faults.ts";
import { BRIDGE_FAULTS, type Fault, NODE_FAULTS, SHORT_FAULTS, shortlyPausedBridge } from "./faults.ts";
import { MIRROR_FAULTS } from "./mirror-faults.ts";
import { MIRRORED, MIRRORED_ONE_WAY } from "./mirrored.ts";

const all: readonly Fault[] = [
  ...Object.values(SHORT_FAULTS),
  shortlyPausedBridge(),
  ...Object.values(NODE_FAULTS),
  ...Object.values(BRIDGE_FAULTS),
  ...Object.values(MIRROR_FAULTS),
];
const { cutA, cutB, replacedBridge } = BRIDGE_FAULTS;
const some: readonly Fault[] = [...Object.values(NODE_FAULTS), cutA, cutB, replacedBridge];

describeFaults("mirrored nodes under load", MIRRORED, [
  [25, 27, all],
  [27, 29, all],
]);

describeFaults("nodes that are mirrored for one side, under load", MIRRORED_ONE_WAY, [[25, 27, some]]);
