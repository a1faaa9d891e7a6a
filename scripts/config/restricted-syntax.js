/** A plug-in with ESLint's `no-restricted-syntax`, which oxlint lacks. Each option has a selector and a message. */
const rule = {
  meta: { schema: { type: "array" } },
  create: (context) =>
    Object.fromEntries(
      context.options.map(({ selector, message }) => [
        selector,
        (node) => context.report({ node, message }),
      ]),
    ),
};

export default { meta: { name: "latticework" }, rules: { "no-restricted-syntax": rule } };
