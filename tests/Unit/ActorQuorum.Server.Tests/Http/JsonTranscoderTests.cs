using System.Buffers;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Gateway;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Http;

public sealed class JsonTranscoderTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    [InlineData(100_000)]
    public void The_text_equals_that_of_the_formatter_whatever_the_size_of_the_pieces(int pieceBytes)
    {
        var entries = Enumerable.Range(0, 7).Select(i => new KeyValue
        {
            Key = ByteString.CopyFromUtf8($"key{i}"), Value = ByteString.CopyFromUtf8(new string('?', i * 31)), Lease = -i, Version = i,
        }).ToList();
        var range = new RangeResponse { Header = new() { ClusterId = ulong.MaxValue }, Kvs = { entries }, More = true, Count = 9 };
        var inner = new TxnResponse { Header = new(), Responses = { new ResponseOp { ResponseRange = range }, new ResponseOp() } };
        IMessage[] messages =
        [
            range,
            new TxnResponse
            {
                Succeeded = true, Responses = { new ResponseOp { ResponseTxn = inner }, new ResponseOp { ResponsePut = new() } },
            },
            new WatchResponse
            {
                WatchId = 3, Fragment = true,
                Events = { new Event { Kv = entries[1] }, new Event { Type = Event.Types.EventType.Delete, PrevKv = entries[2] } },
            },
        ];
        foreach (var message in messages)
        {
            var (json, text, bytes) = (new JsonTranscoder(message.Descriptor), new ArrayBufferWriter<byte>(), message.ToByteArray());
            for (var offset = 0; offset < bytes.Length;) json.Write(bytes, ref offset, text, pieceBytes).ShouldBeLessThan(pieceBytes + 100);
            json.End(text);

            using var expected = new MemoryStream();
            GatewayJson.Write(message, expected);
            Encoding.UTF8.GetString(text.WrittenSpan).ShouldBe(Encoding.UTF8.GetString(expected.ToArray()));
        }
    }
}
