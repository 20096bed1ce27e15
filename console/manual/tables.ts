/** Gives each cell of a wide table the name of its column, so that a phone can show a row as a block. */
export function labelCells(table: HTMLTableElement): void {
  const [head, ...rows] = table.rows
  if (head!.cells.length < 3) return
  for (const cell of rows.flatMap(row => [...row.cells])) cell.dataset.label = head!.cells[cell.cellIndex]!.textContent!
}
