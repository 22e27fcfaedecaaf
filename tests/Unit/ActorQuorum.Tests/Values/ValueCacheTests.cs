using System.Buffers.Binary;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.Tests.Values;

public sealed class ValueCacheTests
{
    private const int SizeBytes = 256 << 10;

    private readonly ValueCache _cache = new(SizeBytes);
    private readonly List<int> _lengths = [];

    [Fact]
    public void A_location_returns_its_own_bytes_or_nothing()
    {
        var hits = 0;
        for (var i = 1; i <= 5000; i++)
        {
            Add(65 + (i * 7919 % 3000));
            hits += Has(Math.Max(0, _lengths.Count - 1 - (i * 137 % 401))) ? 1 : 0;
        }

        hits.ShouldBeInRange(500, 4500);
    }

    [Theory]
    [InlineData(65, 65)]
    [InlineData(4096, 65)]
    [InlineData(65, 4096)]
    public void The_values_and_their_entries_stay_within_the_size(int firstBytes, int laterBytes)
    {
        foreach (var length in new[] { firstBytes, laterBytes })
            for (var i = 0; i < 3 * SizeBytes / length; i++)
                Add(length);

        var heldBytes = Enumerable.Range(0, _lengths.Count).Reverse().Where(Has).Sum(location => _lengths[location]);
        heldBytes.ShouldBeInRange(SizeBytes / 3, SizeBytes);
        _cache.UsedBytes.ShouldBeInRange(heldBytes, SizeBytes);
    }

    [Fact]
    public void The_cache_shrinks_and_grows_with_its_store()
    {
        foreach (var storeBytes in new[] { 100_000, 30_000, 60_000, 30_000, 100_000 })
        {
            _cache.FitTo(storeBytes);
            _cache.UsedBytes.ShouldBeLessThan((2 * storeBytes) + (SizeBytes / 6));
            for (var i = 0; i < 1000; i++) Add(1000);

            _cache.UsedBytes.ShouldBeInRange(2 * storeBytes, (2 * storeBytes) + (SizeBytes / 6));
            Enumerable.Range(0, _lengths.Count).TakeLast(storeBytes / 1000).ShouldAllBe(location => Has(location));
        }
    }

    [Fact]
    public void A_value_that_is_read_often_stays()
    {
        for (var i = 0; i < 2000; i++)
        {
            Add(1000);
            Has(0).ShouldBeTrue();
        }

        Has(1).ShouldBeFalse();
    }

    [Fact]
    public void A_full_cache_takes_an_offered_value_only_the_second_time()
    {
        Offer(1000);
        Has(0).ShouldBeTrue();
        while (_lengths.Count < 2 * SizeBytes / 1000) Add(1000);
        var added = _lengths.Count - 1;

        for (var i = 0; i < 2000; i++) Offer(1000);
        var offered = _lengths.Count - 1;
        (Has(added), Has(offered)).ShouldBe((true, false));

        _cache.Offer(offered, GetBytes(offered));
        Has(offered).ShouldBeTrue();
    }

    [Fact]
    public void A_value_of_more_than_a_sixteenth_is_not_cached()
    {
        Add(SizeBytes / 16);
        Add((SizeBytes / 16) + 1);
        (Has(0), Has(1)).ShouldBe((true, false));
    }

    [Fact]
    public async Task A_reader_never_gets_the_bytes_that_replace_its_value()
    {
        var newest = 0;
        var writing = Task.Run(() =>
        {
            var value = new byte[SizeBytes / 16];
            for (; newest < 200_000; Interlocked.Increment(ref newest))
            {
                Array.Fill(value, (byte)newest);
                _cache.Add(newest, value);
            }
        });

        for (var read = new byte[SizeBytes / 16]; !writing.IsCompleted;)
            if (Volatile.Read(ref newest) - 12 is var old && _cache.TryCopy(old, read))
                read.AsSpan().ContainsAnyExcept((byte)old).ShouldBeFalse();
        await writing;
    }

    private void Add(int length)
    {
        _lengths.Add(length);
        _cache.Add(_lengths.Count - 1, GetBytes(_lengths.Count - 1));
    }

    private void Offer(int length)
    {
        _lengths.Add(length);
        _cache.Offer(_lengths.Count - 1, GetBytes(_lengths.Count - 1));
    }

    private bool Has(int location)
    {
        var bytes = new byte[_lengths[location]];
        if (!_cache.TryCopy(location, bytes)) return false;
        bytes.AsSpan().SequenceEqual(GetBytes(location)).ShouldBeTrue($"location {location}");
        return true;
    }

    private byte[] GetBytes(int location)
    {
        var bytes = new byte[_lengths[location]];
        Array.Fill(bytes, (byte)location);
        BinaryPrimitives.WriteInt32LittleEndian(bytes, location);
        return bytes;
    }
}
