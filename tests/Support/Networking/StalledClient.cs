using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// An HTTP/2 client that reads responses slowly or not at all. It writes raw frames, because it needs a flow-control window of zero,
/// which HTTP libraries do not support.
/// </summary>
internal sealed class StalledClient : IDisposable
{
    private const int FrameHeaderBytes = 9;
    private const byte DataFrame = 0;
    private const byte HeadersFrame = 1;
    private const byte ResetFrame = 3;
    private const byte SettingsFrame = 4;
    private const byte PingFrame = 6;
    private const byte WindowUpdateFrame = 8;
    private const byte EndStream = 1;
    private const byte EndHeaders = 4;
    private const byte Acknowledgement = 1;
    private const int InitialWindowSetting = 4;

    private readonly TcpClient _tcp;
    private readonly SemaphoreSlim _writing = new(1);
    private int _streams;
    private int _refused;
    private int _reset;
    private int _received;

    private StalledClient(TcpClient tcp) => _tcp = tcp;

    /// <summary>The number of calls that got a headers-only response.</summary>
    public int Refused => Volatile.Read(ref _refused);

    /// <summary>The number of calls that the server has reset.</summary>
    public int Reset => Volatile.Read(ref _reset);

    /// <summary>The number of response bytes received.</summary>
    public int Received => Volatile.Read(ref _received);

    /// <summary>Completes when the server has closed the connection.</summary>
    public Task Closed { get; private set; } = Task.CompletedTask;

    /// <summary>Whether the server closed the connection with a TCP reset.</summary>
    public bool IsConnectionReset { get; private set; }

    public static async Task<StalledClient> ConnectAsync(string address)
    {
        var client = new StalledClient(new TcpClient { NoDelay = true });
        await client._tcp.ConnectAsync(IPEndPoint.Parse(address));
        byte[] zeroWindow = [0, InitialWindowSetting, 0, 0, 0, 0];
        await client.WriteAsync([.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(SettingsFrame, 0, 0, zeroWindow)]);
        client.Closed = client.ReadAsync();
        return client;
    }

    /// <summary>Calls a unary method with a message that already has its gRPC framing.</summary>
    public Task CallAsync(string path, byte[] message)
    {
        var stream = (2 * Interlocked.Increment(ref _streams)) - 1;
        byte[] headers =
        [
            .. Field(":method", "POST"), .. Field(":scheme", "http"), .. Field(":authority", "node"), .. Field(":path", path),
            .. Field("content-type", "application/grpc"), .. Field("te", "trailers"),
        ];
        return WriteAsync([.. Frame(HeadersFrame, EndHeaders, stream, headers), .. Frame(DataFrame, EndStream, stream, message)]);
    }

    /// <summary>Opens the flow-control window of a stream. The first call is stream 1, the second is stream 3, and so on.</summary>
    public Task OpenWindowAsync(int stream, int sizeBytes)
    {
        var size = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(size, sizeBytes);
        return WriteAsync([.. Frame(WindowUpdateFrame, 0, 0, size), .. Frame(WindowUpdateFrame, 0, stream, size)]);
    }

    /// <summary>Closes the client's side of the connection, and continues to read.</summary>
    public void HalfClose() => _tcp.Client.Shutdown(SocketShutdown.Send);

    public void Dispose()
    {
        _tcp.Dispose();
        _writing.Dispose();
    }

    /// <summary>A header that is not compressed (RFC 7541 §6.2.2).</summary>
    private static byte[] Field(string name, string value) =>
        [0, (byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

    private static byte[] Frame(byte type, byte flags, int stream, byte[] payload)
    {
        var frame = new byte[FrameHeaderBytes + payload.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, payload.Length << 8);
        (frame[3], frame[4]) = (type, flags);
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(5), stream);
        payload.CopyTo(frame, FrameHeaderBytes);
        return frame;
    }

    private async Task WriteAsync(byte[] bytes)
    {
        await _writing.WaitAsync();
        try
        {
            await _tcp.GetStream().WriteAsync(bytes);
        }
        finally
        {
            _writing.Release();
        }
    }

    /// <summary>Counts incoming frames and acknowledges SETTINGS and PING, until the server closes the connection.</summary>
    private async Task ReadAsync()
    {
        var header = new byte[FrameHeaderBytes];
        try
        {
            while (true)
            {
                await _tcp.GetStream().ReadExactlyAsync(header);
                var payload = new byte[BinaryPrimitives.ReadInt32BigEndian(header) >> 8];
                await _tcp.GetStream().ReadExactlyAsync(payload);
                if (header[3] == DataFrame) Interlocked.Add(ref _received, payload.Length);
                else if (header[3] == HeadersFrame && (header[4] & EndStream) != 0) Interlocked.Increment(ref _refused);
                else if (header[3] == ResetFrame) Interlocked.Increment(ref _reset);
                else if (header[3] == SettingsFrame && header[4] == 0) await WriteAsync(Frame(SettingsFrame, Acknowledgement, 0, []));
                else if (header[3] == PingFrame && header[4] == 0) await WriteAsync(Frame(PingFrame, Acknowledgement, 0, payload));
            }
        }
        catch (Exception closed) when (closed is IOException or SocketException or ObjectDisposedException or InvalidOperationException)
        {
            IsConnectionReset = closed.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionReset };
        }
    }
}
