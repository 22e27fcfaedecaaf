using ActorQuorum.Durability.Values;
using ActorQuorum.Server.Watches;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.Server.Tests.Watches;

public sealed class EventEncoderTests
{
    [Theory]
    [InlineData(100)]
    [InlineData(20_000)]
    public void An_event_whose_value_was_not_cached_is_not_shared(int valueBytes)
    {
        var encoder = new EventEncoder();
        var item = new WatchEvent(KeyVersion.Restored([1], 2, 2, 1, new ValueReference(new ColdDisk(), 1, valueBytes, 0), 0), null);
        DiskReads.TryReadFromCache(item, each => encoder.Encode(each)).ShouldBeNull();
        encoder.Encode(item)[^1].ShouldBe((byte)7);
    }

    private sealed class ColdDisk : ValueSource
    {
        public override void Read(StoredValue value, Span<byte> into, bool keeps)
        {
            if (DiskReads.AreForbidden) DiskReads.Miss(value, into);
            else into.Fill(7);
        }
    }
}
