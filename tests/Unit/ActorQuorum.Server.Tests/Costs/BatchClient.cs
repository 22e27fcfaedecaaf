using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Costs;

/// <summary>A gRPC client whose calls arrive together. Unlike <see cref="HttpClient"/>, it allocates only on the calling thread.</summary>
internal sealed class BatchClient : IDisposable
{
    private const byte Data = 0, Headers = 1, Settings = 4, WindowUpdate = 8;
    private const byte EndStream = 1, EndHeaders = 4;
    private const int GrpcPrefixBytes = 5;
    private const int MaxFrameBytes = 16 << 10;

    private readonly NetworkStream _connection;
    private int _lastStream = -1;

    public BatchClient(string address)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Connect(IPEndPoint.Parse(address));
        _connection = new(socket, ownsSocket: true);
        _connection.Write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
        _connection.Write([.. Frame(Settings, 0, 0, []), .. Frame(WindowUpdate, 0, 0, Int(1 << 30))]);
    }

    /// <summary>Returns when each call has an answer of at least <paramref name="minAnswerBytes"/>, and the nodes are idle.</summary>
    public void Call(string path, int count, Func<IMessage> createRequest, int minAnswerBytes)
    {
        // Each HPACK field is a zero, a name and a value. The static table gives POST and http.
        byte[] headers = [0x83, 0x86, .. Field(":path", path), .. Field(":authority", "aq"), .. Field("content-type", "application/grpc")];
        List<byte> frames = [];
        Dictionary<int, int> receivedBytes = [];
        for (var i = 0; i < count; i++)
        {
            var request = createRequest().ToByteArray();
            receivedBytes[_lastStream += 2] = 0;
            frames.AddRange(Frame(Headers, EndHeaders, _lastStream, headers));
            byte[][] pieces = [.. ((byte[])[0, .. Int(request.Length), .. request]).Chunk(MaxFrameBytes)];
            foreach (var piece in pieces) frames.AddRange(Frame(Data, piece == pieces[^1] ? EndStream : default, _lastStream, piece));
        }

        // The server's only thread writes the requests, so it cannot read the first before the last has been written.
        var bytes = frames.ToArray();
        CountedMachine.RunUntilIdle(() => _connection.Write(bytes));
        var header = new byte[9];
        while (receivedBytes.Count > 0)
        {
            _connection.ReadExactly(header);
            var payload = new byte[BinaryPrimitives.ReadInt32BigEndian(header) >>> 8];
            _connection.ReadExactly(payload);
            var (kind, flags, stream) = (header[3], header[4], BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5)));
            if (kind == Data) receivedBytes[stream] += payload.Length;
            if (kind != Headers || (flags & EndStream) == 0) continue;
            receivedBytes[stream].ShouldBeGreaterThanOrEqualTo(GrpcPrefixBytes + minAnswerBytes, Encoding.ASCII.GetString(payload));
            receivedBytes.Remove(stream);
        }

        CountedMachine.RunUntilIdle();
    }

    public void Dispose() => _connection.Dispose();

    private static byte[] Frame(byte kind, byte flags, int stream, byte[] payload) =>
        [.. Int((payload.Length << 8) | kind), flags, .. Int(stream), .. payload];

    private static byte[] Field(string name, string value) =>
        [0, (byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

    private static byte[] Int(int value) => BitConverter.GetBytes(IPAddress.HostToNetworkOrder(value));
}
