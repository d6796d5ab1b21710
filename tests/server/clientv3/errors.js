// This program makes one kind of call with Node's etcd3, and prints "ok" or the error. With the argument `mock`, it is
// a server that fails every call with one status, and prints a line for each. See errors_test.py.
const [endpoint, what, count, bytes] = process.argv.slice(2);

if (endpoint === 'mock') {
  const server = require('http2').createServer();
  server.on('stream', (stream) => {
    console.log('call');
    stream.on('error', () => {}).resume();
    stream.respond(
        {':status': 200, 'content-type': 'application/grpc', 'grpc-status': what, 'grpc-message': count},
        {endStream: true});
  });
  server.listen(0, '127.0.0.1', () => console.log(server.address().port));
} else {
  const client = new (require('etcd3').Etcd3)({hosts: endpoint});
  const calls = {
    'put': () => client.put('job').value('x'.repeat(Number(bytes))).exec(),
    'list': () => client.getAll().prefix('big/').exec(),
    'put-and-list': () => client.if('big/0', 'Version', '>', 0)
                              .then(client.put('job').value('1'), client.getAll().prefix('big/'))
                              .commit(),
  };
  Promise.all(Array.from({length: Number(count)}, calls[what]))
      .then(() => 'ok', (error) => error.message)
      .then((text) => {
        console.log(text);
        client.close();
      });
}
