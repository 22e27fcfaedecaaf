using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Indexes;

/// <summary>The quota does not count the nodes of a tree. So they must stay well filled, and their copies must be few.</summary>
internal sealed class DensitySearch(Random random)
{
    private const int Keys = 3000;

    [SearchKind("indexdensity", seeds: 2)]
    public static void Run(ulong seed)
    {
        var search = new DensitySearch(new((int)seed));
        search.Grow();
        search.Shrink(isAscending: seed % 2 == 0);
        search.Defer();
        search.QueueValues();
    }

    private static byte[] GetKey(int number) => [(byte)(number >> 16), (byte)(number >> 8), (byte)number];

    private static IEnumerable<IndexNode> ListNodes(IndexNode node) =>
        node is IndexBranch branch ? branch.Children.ToArray().SelectMany(child => ListNodes(child.Node)).Append(node) : [node];

    private static int CountBelow(KeyIndex index, int slots) => ListNodes(index.Current.Node).Count(node => node.Count < slots);

    private static KeyIndex Fill(IEnumerable<int> numbers)
    {
        var index = new KeyIndex();
        foreach (var number in numbers) index.Put(GetKey(number), default, 2);
        index.History.Close();
        return index;
    }

    /// <summary>Only the last node of each of the three levels is exempt.</summary>
    private void Grow()
    {
        var numbers = Enumerable.Range(0, Keys + random.Next(100)).ToList();
        CountBelow(Fill(numbers), IndexNode.Capacity).ShouldBeLessThanOrEqualTo(3);
        CountBelow(Fill(numbers.OrderBy(_ => random.Next())), IndexNode.Capacity / 2).ShouldBeLessThanOrEqualTo(3);
        foreach (var low in (int[])[0, 32 * random.Next(1, 9), 1024])
            CountBelow(Fill(numbers.Take(low).Concat(numbers.Skip(low).Reverse())), IndexNode.Capacity / 2).ShouldBeLessThanOrEqualTo(3);

        var index = new KeyIndex();
        foreach (var number in numbers) index.PutInSeries(GetKey((random.Next(3) << 16) + number), 1, default, 2);
        index.History.Close();
        CountBelow(index, IndexNode.Capacity).ShouldBeLessThan(20);
        ((List<KeyVersion>)index.History.Pending).Capacity.ShouldBeLessThan(Keys, "a large revision must not keep its list");
    }

    private void Shrink(bool isAscending)
    {
        var numbers = Enumerable.Range(0, Keys).ToList();
        var index = Fill(numbers);
        if (!isAscending) numbers.Reverse();
        var stride = random.Next(16, 32);
        Delete(numbers.Where(number => number % stride > 0));
        ListNodes(index.Current.Node).Count().ShouldBeLessThan(index.Live / 4);
        Delete(numbers.Where(number => number % stride == 0).Skip(1));
        ListNodes(index.Current.Node).ShouldHaveSingleItem();
        index.History.WrittenBytes.ShouldBe(0);

        void Delete(IEnumerable<int> deleted)
        {
            foreach (var number in deleted)
            {
                index.Delete(GetKey(number), index.History.Revision + 1);
                index.History.Close();
            }

            index.History.AddEmptyRevision();
            index.Compactor.Drop(index.History.Revision, long.MaxValue);
        }
    }

    /// <summary>A reader builds a tree of limited size. Its memory counts until the readers have been absent for long.</summary>
    private void Defer()
    {
        var index = Fill([0]);
        index.Seal();
        index.Freeze();
        index.Freeze().Deferred.ShouldBeNull("only series are worth it");
        Append(random.Next(9000, 12_000));
        var unread = Append(300).Last(root => root.Deferred is not null);
        index.DeferredBytes.ShouldBe(0);
        unread.Count(ModelRange.All.Interval).ShouldBe(unread.Live);
        var builtBytes = index.DeferredBytes;
        builtBytes.ShouldBeInRange(1, 5_000_000);
        Append(32_000).TrueForAll(root => root.Deferred is null).ShouldBeTrue();
        index.DeferredBytes.ShouldBe(builtBytes);
        Append(2000)[^1].Deferred.ShouldNotBeNull();
        index.DeferredBytes.ShouldBe(0);

        List<KeyIndexRoot> Append(int versions)
        {
            List<KeyIndexRoot> roots = [];
            for (; versions > 0; versions -= 100)
            {
                for (var left = 100; left > 0; left--) index.PutInSeries(GetKey(index.Live), 1, default, index.History.Revision + 1);
                index.History.Close();
                roots.Add(index.Freeze());
            }

            return roots;
        }
    }

    /// <summary>Each large value waits for the disk exactly once, unless its revision is undone.</summary>
    private void QueueValues()
    {
        var index = new KeyIndex { Sizes = new() { MinDiskBytes = 10 } };
        List<long> expected = [];
        for (var step = 0; step < 200; step++)
        {
            var before = index.Freeze();
            var key = GetKey(random.Next(4));
            var editor = random.OneIn(3) ? index.Fork() : index;
            var keepsValue = index.TryFind(key, out var found) && random.OneIn(3);
            var value = new byte[random.Pick(9, 10)];
            if (keepsValue) editor.KeepValue(found.Newest, before.Revision + 1, 0);
            else editor.Put(key, value, before.Revision + 1);
            if (editor != index) index.Adopt(editor);
            if (random.OneIn(4)) index.Revert(before);
            else if (!keepsValue && value.Length == 10) expected.Add(before.Revision + 1);
            index.History.Close();
            ModelReads.RequireSame(index.Unwritten.Select(version => version.ModRevision), expected, "the unwritten values");
        }
    }
}
