// Split a query into words as the index is split. lunr would take the punctuation of "--patient" or "system:masters"
// for its own operators, and find nothing. `searchWorker` comes from search/main.js of MkDocs.
const postToWorker = searchWorker.postMessage.bind(searchWorker);
searchWorker.postMessage = ({ query }) => {
  const words = query.match(/[A-Za-z0-9]+/g);
  if (words) {
    postToWorker({ query: words.join(" ") });
  } else {
    displayResults([]);
  }
};
