using System.Data.Common;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>One row of an <see cref="OffsetTable"/>: how far a range of slices has been handled, and which worker may advance it.</summary>
/// <param name="Position">The position, which names its slices.</param>
/// <param name="Owner">A random number that the worker chose when it claimed the slices, or zero.</param>
internal sealed record OffsetRow(JournalPosition Position, long Owner);

/// <summary>
/// Reads and replaces a projection's rows in the table of offsets that lives in the read model's SQL database. Together, the rows cover
/// each slice once, and every change is a compare-and-swap, so it is safe at any isolation level from READ COMMITTED on.
/// </summary>
/// <remarks>
/// The statements are standard SQL without parameters, because providers disagree on how to name a parameter. That is safe because the
/// values are only numbers, positions, and names that are limited to letters, digits, dots, hyphens and underscores.
/// </remarks>
internal sealed class OffsetTable(ProjectionSettings projection)
{
    public const string Name = "actorquorum_offsets";

    private const string CreateTable = $"""
        create table {Name} (
            projection varchar(129) not null, first_slice integer not null, offsets varchar(2000) not null, worker bigint not null,
            primary key (projection, first_slice))
        """;

    private readonly string _projection = $"{projection.Journal.Keys.Prefix}/{projection.Name}";

    /// <summary>Returns the rows in the order of their slices, and creates the table if it is missing.</summary>
    /// <exception cref="InvalidDataException">The rows are corrupt.</exception>
    public async Task<List<OffsetRow>> ReadAsync(CancellationToken cancellationToken)
    {
        await using var connection = await projection.Database!.OpenConnectionAsync(cancellationToken).AnyContext();
        try
        {
            return await SelectAsync(connection, cancellationToken).AnyContext();
        }
        catch (DbException)
        {
            // No portable statement asks whether a table exists. The creation also fails if another worker was faster, so select again.
            var creation = (Task)ExecuteAsync(connection, transaction: null, CreateTable, cancellationToken);
            await creation.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                return await SelectAsync(connection, cancellationToken).AnyContext();
            }
            catch (DbException e)
            {
                var cause = creation.Exception?.InnerException?.Message;
                throw new IOException($"the table {Name} can be neither read ({e.Message}) nor created ({cause})", e);
            }
        }
    }

    /// <summary>
    /// Runs <paramref name="work"/> and replaces rows in one transaction. Returns false, and commits nothing, if <paramref name="work"/>
    /// returns false.
    /// </summary>
    /// <remarks>
    /// The rows are replaced last, so that a worker that is paused in its handler holds no lock on them and its successor can claim them.
    /// </remarks>
    /// <exception cref="WorkerReplacedException">One of the old rows has changed.</exception>
    public async Task<bool> TryReplaceAsync(
        List<OffsetRow> oldRows, List<OffsetRow> newRows, Func<DbTransaction, Task<bool>>? work, CancellationToken cancellationToken)
    {
        await using var connection = await projection.Database!.OpenConnectionAsync(cancellationToken).AnyContext();
        await using var transaction = await connection.BeginTransactionAsync(cancellationToken).AnyContext();
        if (work is not null && !await work(transaction).AnyContext()) return false;
        foreach (var statement in GetStatements(oldRows, newRows))
            if (await ExecuteAsync(connection, transaction, statement, cancellationToken).AnyContext() != 1)
                throw new WorkerReplacedException();
        await transaction.CommitAsync(cancellationToken).AnyContext();
        return true;
    }

    private static DbCommand CreateCommand(DbConnection connection, DbTransaction? transaction, string statement)
    {
        var command = connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = statement; // The remarks of this class explain why this is safe from SQL injection.
        return command;
    }

    private static async Task<int> ExecuteAsync(
        DbConnection connection, DbTransaction? transaction, string statement, CancellationToken cancellationToken)
    {
        await using var command = CreateCommand(connection, transaction, statement);
        return await command.ExecuteNonQueryAsync(cancellationToken).AnyContext();
    }

    private async Task<List<OffsetRow>> SelectAsync(DbConnection connection, CancellationToken cancellationToken)
    {
        var select = $"select offsets, worker from {Name} where projection = '{_projection}' order by first_slice";
        await using var command = CreateCommand(connection, transaction: null, select);
        await using var reader = await command.ExecuteReaderAsync(cancellationToken).AnyContext();
        List<OffsetRow> rows = [];
        while (await reader.ReadAsync(cancellationToken).AnyContext())
            rows.Add(new(JournalPosition.Parse(reader.GetString(0)) ?? throw CreateCorruptError(), reader.GetInt64(1)));
        return rows.Count == 0 || rows.ConvertAll(row => row.Position).CoverAllSlices ? rows : throw CreateCorruptError();
    }

    private InvalidDataException CreateCorruptError() => new(
        $"The rows for '{_projection}' in the table {Name} are corrupt. "
        + $"Delete them, and set a position with `{projection.Advice.Command}`.");

    /// <summary>Returns statements that must each affect exactly one row.</summary>
    private IEnumerable<string> GetStatements(List<OffsetRow> oldRows, List<OffsetRow> newRows)
    {
        if (oldRows is [var before] && newRows is [var after] && before.Position.Slices == after.Position.Slices)
            return [FormattableString.Invariant($"update {Name} set offsets = '{after.Position}', worker = {after.Owner} {Where(before)}")];
        return oldRows.Select(row => $"delete from {Name} {Where(row)}").Concat(newRows.Select(row =>
            $"insert into {Name} (projection, first_slice, offsets, worker) "
            + FormattableString.Invariant($"values ('{_projection}', {row.Position.Slices.First}, '{row.Position}', {row.Owner})")));
    }

    private string Where(OffsetRow row) =>
        FormattableString.Invariant($"where projection = '{_projection}' and first_slice = {row.Position.Slices.First} ")
        + FormattableString.Invariant($"and offsets = '{row.Position}' and worker = {row.Owner}");
}
