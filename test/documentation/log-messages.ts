import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import ts from "typescript-6";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const LEVELS = ["error", "warn", "info", "debug"];

/** Texts in an expression: those of a template end at its first value. */
function textsOf(node: ts.Node): string[] {
  if (ts.isStringLiteralLike(node)) return [node.text];
  if (ts.isTemplateExpression(node)) return [`${node.head.text.trimEnd()} ...`];
  return ts.isConditionalExpression(node) ? [...textsOf(node.whenTrue), ...textsOf(node.whenFalse)] : [];
}

/**
 * Calls `found` for each `logger.LEVEL(fields, "text")`, `log(fields, "text")` and
 * `{ level: "LEVEL", message: "text" }`.
 */
function visit(node: ts.Node, found: (level: string, message: string) => void): void {
  if (ts.isCallExpression(node) && node.arguments.length === 2) {
    const { expression: callee, arguments: given } = node;
    const isAccess = ts.isPropertyAccessExpression(callee) || ts.isElementAccessExpression(callee);
    if (isAccess ? /logger$/i.test(callee.expression.getText()) : callee.getText() === "log") {
      // The level of `logger[level]` and of `log` is known only at run time.
      const level = ts.isPropertyAccessExpression(callee) ? callee.name.text : "varies";
      for (const text of textsOf(given[1]!)) found(level, text);
    }
  } else if (ts.isObjectLiteralExpression(node)) {
    const stringOf = (name: string): string | undefined => {
      const property = node.properties.find((one) => one.name?.getText() === name);
      return property && ts.isPropertyAssignment(property) ? textsOf(property.initializer)[0] : undefined;
    };
    const [level, message] = [stringOf("level"), stringOf("message")];
    if (level !== undefined && message !== undefined && LEVELS.includes(level)) found(level, message);
  }
  ts.forEachChild(node, (child) => visit(child, found));
}

/** The levels of each message that a package logs, as its source has them. */
export function loggedBy(name: string): ReadonlyMap<string, ReadonlySet<string>> {
  const levels = new Map<string, Set<string>>();
  const folder = `${ROOT}packages/${name}/src`;
  for (const file of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".ts")) continue;
    const text = readFileSync(`${folder}/${file}`, "utf8");
    // parsing all files would take long
    if (!/logger(\?\.|[.[])|message: "/i.test(text)) continue;
    const source = ts.createSourceFile(file, text, ts.ScriptTarget.ES2023, true);
    visit(source, (level, message) =>
      levels.set(message, (levels.get(message) ?? new Set<string>()).add(level)),
    );
  }
  return levels;
}
