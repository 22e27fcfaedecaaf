namespace ActorQuorum.Configuration.Reading;

/// <summary>Finds the "did you mean" suggestion for an unknown configuration key, by Levenshtein distance to the known keys.</summary>
internal static class Spelling
{
    // Longer keys get no suggestion, which bounds the cost of computing the edit distance.
    private const int MaxLength = 128;

    /// <summary>Returns the known path that is most similar, or null if none is similar enough.</summary>
    public static string? Nearest(string path, IEnumerable<string> known)
    {
        if (path.Length > MaxLength) return null;
        var nearest = known.MinBy(k => GetDistance(path, k));
        return nearest is not null && GetDistance(path, nearest) <= Tolerance(GetLastKey(path).Length) ? nearest : null;
    }

    /// <summary>
    /// Returns the maximum edit distance: one for a very short key, otherwise two (a transposition) or a third of the key's length.
    /// </summary>
    private static int Tolerance(int length) => length <= 3 ? 1 : Math.Max(2, length / 3);

    private static int GetDistance(string path, string known)
    {
        // A correctly spelled key in the wrong section counts as one edit, so that it ranks ahead of most misspellings.
        var isSameKey = string.Equals(GetLastKey(path), GetLastKey(known), StringComparison.OrdinalIgnoreCase);
        var distance = GetEditDistance(path.ToLowerInvariant(), known.ToLowerInvariant());
        return isSameKey ? Math.Min(distance, 1) : distance;
    }

    private static string GetLastKey(string path) => path[(path.LastIndexOf('.') + 1)..];

    private static int GetEditDistance(string a, string b)
    {
        var row = Enumerable.Range(0, b.Length + 1).ToArray();
        for (var i = 1; i <= a.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= b.Length; j++)
            {
                var replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(replaced, Math.Min(row[j], row[j - 1]) + 1);
            }
        }

        return row[^1];
    }
}
