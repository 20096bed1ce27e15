/** Gives each cell of a wide table the name of its column, so that a phone can show a row as a block. */
export function labelCells(table: HTMLTableElement): void {
  const [head, ...rows] = table.rows
  if (head!.cells.length < 3) return
  for (const cell of rows.flatMap(row => [...row.cells])) cell.dataset.label = head!.cells[cell.cellIndex]!.textContent!
}

/** Lets very long names wrap in a table with three or more columns, where they would squeeze the prose. */
export function markLongNames(table: HTMLTableElement): void {
  for (const code of table.querySelectorAll('td:nth-child(n + 3) > code')) {
    code.classList.toggle('long-name', /^\w{31,}$/.test(code.textContent!))
  }
}
