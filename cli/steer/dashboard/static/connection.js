// The calls of a page, all over one WebSocket: see calls.py for the messages.

const RETRY_MS = 1000, POLICY_VIOLATION = 1008;

export class Connection {
  /**
   * @param {string} secret the first message
   * @param {(isOpen: boolean) => void} onChange called when the connection opens or breaks
   * @param {(reason: string) => void} onRefusal called when the server does not accept the secret
   * @param {(cause: string) => void} onAccessEnd called when the cluster no longer accepts the user's credentials
   */
  constructor(secret, onChange, onRefusal, onAccessEnd) {
    this.secret = secret;
    this.onChange = onChange;
    this.onRefusal = onRefusal;
    this.onAccessEnd = onAccessEnd;
    this.calls = new Map();
    this.next = 1;
    this.open();
  }

  open() {
    const scheme = location.protocol === "https:" ? "wss:" : "ws:";
    this.socket = new WebSocket(`${scheme}//${location.host}/calls`);
    this.socket.onopen = () => {
      this.socket.send(this.secret);
      this.onChange(true);
    };
    this.socket.onmessage = (event) => this.receive(JSON.parse(event.data));
    this.socket.onclose = (event) => {
      const broken = [...this.calls.values()];
      this.calls.clear();
      this.onChange(false);
      for (const call of broken) call.fail("The connection to the dashboard's server is broken.");
      if (event.code === POLICY_VIOLATION) this.onRefusal(event.reason);
      else setTimeout(() => this.open(), RETRY_MS);
    };
  }

  receive(message) {
    const call = this.calls.get(message.call);
    if (!call) return;
    if (message.response) {
      call.take(message.response);
      return;
    }
    this.calls.delete(message.call);
    if (message.accessEnded) this.onAccessEnd(message.error);
    else if (message.error) call.fail(message.error);
    else call.end();
  }

  /** Call a method that streams its responses. Returns a function that ends the call. */
  stream(method, request, take, fail = () => {}, end = () => {}) {
    const number = this.next++;
    if (this.socket.readyState !== WebSocket.OPEN) {
      fail("There is no connection to the dashboard's server.");
      return () => {};
    }
    this.calls.set(number, { take, fail, end });
    this.socket.send(JSON.stringify({ call: number, method, request }));
    return () => {
      if (this.calls.delete(number) && this.socket.readyState === WebSocket.OPEN) {
        this.socket.send(JSON.stringify({ call: number, cancel: true }));
      }
    };
  }

  /** Call a method with one response. */
  call(method, request) {
    return new Promise((resolve, reject) => {
      this.stream(method, request, resolve, (text) => reject(new Error(text)), () => reject(new Error("no response")));
    });
  }
}
