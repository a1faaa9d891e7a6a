// auth.ts
import { tokenAuth } from "latticework/node";

export const auth = tokenAuth([
  {
    id: "ops",
    sha256: "398a7442aa2360f51b595a6484a269d5767b88f9e483b288230e6b1df4f15df6",
    grants: [{ may: ["observe", "operate"] }],
  },
]);
