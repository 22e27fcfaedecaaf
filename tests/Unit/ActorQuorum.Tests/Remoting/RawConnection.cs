using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;

namespace ActorQuorum.Tests.Remoting;

/// <summary>A connection that can send invalid data.</summary>
internal sealed class RawConnection : IDisposable
{
    private readonly TcpClient _client;

    private RawConnection(string from) => _client = new TcpClient(new IPEndPoint(IPAddress.Parse(from), 0));

    public static async Task<RawConnection> OpenAsync(IPEndPoint to, string from = "127.0.0.1")
    {
        var connection = new RawConnection(from);
        await connection._client.ConnectAsync(to);
        return connection;
    }

    public void Dispose() => _client.Dispose();

    public async Task SendAsync(byte[] bytes) => await _client.GetStream().WriteAsync(bytes);

    /// <summary>Sends the handshake that Akka uses to open a connection.</summary>
    public Task SendHandshakeAsync(string host)
    {
        var address = Message(output =>
        {
            Field(output, 1, "actorquorum");
            Field(output, 2, host);
            output.WriteTag(3, WireFormat.WireType.Varint);
            output.WriteUInt32(1);
            Field(output, 4, "akka.tcp");
        });
        var handshake = Message(output =>
        {
            Field(output, 1, address);
            output.WriteTag(2, WireFormat.WireType.Fixed64);
            output.WriteFixed64(42);
        });
        var control = Message(output =>
        {
            output.WriteTag(1, WireFormat.WireType.Varint);
            output.WriteEnum(1);
            Field(output, 2, handshake);
        });
        return SendAsync(Frame(Message(output => Field(output, 2, control))));
    }

    public async Task ReadAnswerAsync() => (await _client.GetStream().ReadAsync(new byte[1024]).AsTask().InTime()).ShouldBeGreaterThan(0);

    /// <summary>Waits until the other side closes the connection.</summary>
    public async Task WaitForCloseAsync()
    {
        var buffer = new byte[1024];
        try
        {
            while (await _client.GetStream().ReadAsync(buffer).AsTask().InTime() > 0)
            {
            }
        }
        catch (IOException)
        {
            // A reset also closes the connection.
        }
    }

    public static byte[] Frame(byte[] payload) => [.. Length((uint)payload.Length), .. payload];

    public static byte[] Length(uint length)
    {
        var prefix = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(prefix, length);
        return prefix;
    }

    private static byte[] Message(Action<CodedOutputStream> write)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
            write(output);
        return bytes.ToArray();
    }

    private static void Field(CodedOutputStream output, int number, string text)
    {
        output.WriteTag(number, WireFormat.WireType.LengthDelimited);
        output.WriteString(text);
    }

    private static void Field(CodedOutputStream output, int number, byte[] message)
    {
        output.WriteTag(number, WireFormat.WireType.LengthDelimited);
        output.WriteBytes(ByteString.CopyFrom(message));
    }
}
