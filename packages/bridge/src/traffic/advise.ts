export { type AdvisedDenial, advise } from "../policy/advise.ts";
