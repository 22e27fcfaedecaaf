using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.StateMachine;

[Trait("Kind", "gate")]
public sealed class IntervalTreeTests
{
    private readonly IntervalTree<int> _tree = new();

    [Fact]
    public void A_search_finds_the_same_ranges_as_a_scan()
    {
        var random = new Random(1);
        Dictionary<int, KeyInterval> ranges = [];
        for (var step = 0; step < 3000; step++)
        {
            // An end of zero is open, and an end below the start makes the range empty.
            var start = (byte)random.Next(1, 40);
            var end = (byte)(random.Next(20) == 0 ? 0 : Math.Max(1, start + random.Next(-1, 6)));
            var id = (start << 8) + end;
            var keys = new KeyInterval(new[] { start }, new[] { end });
            if (ranges.Remove(id)) _tree.Remove(keys);
            else if (ranges.TryAdd(id, keys)) _tree.Add(keys, id);

            byte[] key = [(byte)random.Next(48), .. new byte[random.Next(2)]];
            List<int> found = [];
            _tree.Find(key, found);
            Assert.Equal(ranges.Where(range => range.Value.Contains(key)).Select(range => range.Key).Order(), found);
        }
    }

    [Theory, AllCombinations]
    public void A_search_visits_few_of_the_ranges_that_lack_the_key(bool isDescending)
    {
        var numbers = Enumerable.Range(0, 10_000).Select(number => isDescending ? 9999 - number : number).ToList();
        foreach (var number in numbers) _tree.Add(Device(number), number);
        foreach (var number in numbers.Where(number => number < 5000)) _tree.Remove(Device(number));
        _tree.Add(StoreRange.StartingWith("device/").Interval, -1);

        for (var number = 0; number < 10_000; number += 99)
        {
            List<int> found = [];
            _tree.Find(Encoding.UTF8.GetBytes($"device/{number:d4}/a"), found).ShouldBeLessThan(60);
            found.ShouldBe(number < 5000 ? [-1] : [-1, number]);
        }
    }

    private static KeyInterval Device(int number) => StoreRange.Between($"device/{number:d4}/", $"device/{number:d4}/g").Interval;
}
