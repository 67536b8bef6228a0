import { serve } from "@isthmus/client";

serve({
  render: async ({ args: [page, props] }) => `${page}: ${props.items} items`,
});
