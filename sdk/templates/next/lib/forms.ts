/** Makes the browser refuse a field that is empty or has only spaces. */
export const notBlank = { required: true, pattern: '.*\\S.*', title: 'Type more than spaces.' }
