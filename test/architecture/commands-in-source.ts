import ts from 'typescript';
import type { SourceFile } from './project-files.ts';

/** Stands for a value that is known only at run time. */
export const variable = 'VARIABLE';

export interface FoundCommand {
  readonly path: string;
  readonly args: readonly string[];
  /** True if it is written out in a message, and not built from arguments. */
  readonly isText: boolean;
}

const builders = ['e2dCommand', 'quotedCommand'];
const commandActions = ['run', 'run-offline', 'renew-certificate'];
const mayHaveCommand = /["'`]e2d |(run|e2d|quoted)Command\(|runOn\(|\bargs: \[/;
/** A command in quotes, or a whole string that is a command with flags. */
const writtenCommand = /(?<="e2d )[^"]+(?=")|(?<=^e2d )(?:[a-z-]+ ){1,2}(?:--\S+(?: \S+)? ?)+$/g;

/** Finds the `e2d` commands in a file's strings, and those that it builds from arguments. */
export function commandsIn({ path, text }: SourceFile): readonly FoundCommand[] {
  if (!mayHaveCommand.test(text)) return [];
  const found: FoundCommand[] = [];
  const visit = (node: ts.Node, isInSum: boolean) => {
    const built = builtArguments(node)
      ?.filter((word) => !ts.isSpreadElement(word))
      .map(textOf);
    if (built?.length) found.push({ path, args: built, isText: false });
    for (const [line] of isInSum ? [] : textOf(node).matchAll(writtenCommand))
      found.push({ path, args: line.split(' '), isText: true });
    node.forEachChild((child) => visit(child, isSum(node)));
  };
  visit(ts.createSourceFile(path, text, ts.ScriptTarget.Latest), false);
  return found;
}

function builtArguments(node: ts.Node): readonly ts.Node[] | undefined {
  if (ts.isCallExpression(node) && ts.isIdentifier(node.expression)) {
    const { text: name } = node.expression;
    if (builders.includes(name)) return node.arguments;
    if (name === 'runOn') return node.arguments.slice(1);
    return name === 'runCommand' ? elementsOf(node.arguments[0]) : undefined;
  }
  if (!ts.isObjectLiteralExpression(node)) return undefined;
  const field = (wanted: string) =>
    node.properties
      .filter(ts.isPropertyAssignment)
      .find(({ name }) => ts.isIdentifier(name) && name.text === wanted)?.initializer;
  const isCommand =
    commandActions.includes(textOf(field('action'))) || textOf(field('kind')) === 'command';
  return isCommand ? elementsOf(field('args')) : undefined;
}

function elementsOf(node: ts.Node | undefined): readonly ts.Node[] | undefined {
  return node && ts.isArrayLiteralExpression(node) ? node.elements : undefined;
}

function isSum(node: ts.Node): node is ts.BinaryExpression {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken;
}

function textOf(node: ts.Node | undefined): string {
  if (node === undefined) return '';
  if (ts.isStringLiteralLike(node) || ts.isNumericLiteral(node)) return node.text;
  if (isSum(node)) return textOf(node.left) + textOf(node.right);
  if (!ts.isTemplateExpression(node)) return variable;
  return [node.head, ...node.templateSpans.map(({ literal }) => literal)]
    .map(({ text }) => text)
    .join(variable);
}
