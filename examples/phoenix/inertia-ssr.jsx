// The program of the pool in inertia_adapter.ex. Save it as assets/js/ssr.jsx.
import { createInertiaApp } from "@inertiajs/react";
import { serve } from "@isthmus/client";
import { renderToString } from "react-dom/server";

serve({
  render: ({ args: [page] }) =>
    createInertiaApp({
      page,
      render: renderToString,
      resolve: (name) => import(`./pages/${name}.jsx`),
      setup: ({ App, props }) => <App {...props} />,
    }),
});
