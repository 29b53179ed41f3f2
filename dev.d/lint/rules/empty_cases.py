"""Finds test cases without a statement, which would count as passed. Both functions return line numbers."""

import ast
import re

DOCTEST_CASE = re.compile(r"\b(?:TEST_CASE\w*|SCENARIO)\([^{};]*\)\s*\{[\s;]*\}")


def in_cpp(code: str) -> list[int]:
    """`code` has no comments or string literals."""
    return [code.count("\n", 0, match.start()) + 1 for match in DOCTEST_CASE.finditer(code)]


def does_nothing(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.Expr | ast.Return):
        return statement.value is None or isinstance(statement.value, ast.Constant)
    return isinstance(statement, ast.Pass)


def in_python(text: str) -> list[int]:
    return [node.lineno for node in ast.walk(ast.parse(text))
            if isinstance(node, ast.FunctionDef) and all(map(does_nothing, node.body))
            and any(re.match(r"\w*case\w*\(", ast.unparse(decorator)) for decorator in node.decorator_list)]
